// The journal on real files in front of RocksDB: its directory, its format, and the witness.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/spdlog.h>
#include <sys/mount.h>
#include <unistd.h>

#include "common/file/file.h"
#include "storage-node/store/journal/journal_directory.h"
#include "storage-node/store/journal/journal_frame.h"
#include "storage-node/store/uncached_file.h"
#include "storage-node/store/witness.h"
#include "tests/support/await.h"
#include "tests/support/live_folder.h"
#include "tests/support/rocksdb_store_testing.h"

namespace sextant::storage {
namespace {

class RocksDbJournalTest : public RocksDbStoreTest {
 protected:
  RocksDbJournalTest() {
    options_.max_journal_bytes = 1 << 20;
    spdlog::default_logger()->sinks() = {log_};
    spdlog::set_level(spdlog::level::info);  // Earlier cases of this process may have silenced it.
  }

  // A store with one segment, whose next commit goes to the journal.
  void Begin() {
    const absl::Status opened = Open();
    ASSERT_TRUE(opened.ok()) << opened;
    ASSERT_TRUE(Promise(1).ok());
    ASSERT_TRUE(testing::Await([&] { return options_.journal_counters->file_bytes > 0; }));
  }
  void Write(uint64_t batches) {
    for (uint64_t i = 0; i < batches; ++i) {
      const uint64_t position = written_.size() + 1;
      written_[position] = Text("batch ", position, ".", Noise(&prng_, 2000));
      ASSERT_TRUE(Append(position, written_[position]).ok());
    }
  }
  // Goes on with a copy of the files, as a killed process would leave them.
  void Crash() {
    const std::string copy = Text(parent_, "/crash-", ++crashes_);
    testing::CopyLiveFolder(options_.directory, copy);
    store_.reset();
    options_.directory = copy;
  }
  std::string Content(const std::string& name) const {
    return file::Read(Text(options_.directory, "/", name)).value_or("");
  }
  // Release 0.3.0 rewrites the marker from the witness files before it checks the format.
  void ExpectFormat(int format) {
    for (const char* name : {"SEXTANT", "witness.0", "witness.1"}) {
      EXPECT_THAT(Content(name), ::testing::HasSubstr(Text("\nformat: ", format, "\n"))) << name;
    }
  }
  void AwaitWitnessed() {
    ASSERT_TRUE(testing::Await([&] {
      absl::StatusOr<Witness> witness = DecodeWitness(Content("witness.0"));
      return witness.ok() && witness->marks[segment_].last_position.value() == written_.size();
    }));
  }
  std::vector<fs::path> JournalFiles() const {
    return {fs::directory_iterator(options_.directory + "/journal"), {}};
  }
  std::string Log() const {
    std::string text;
    for (const std::string& line : log_->last_formatted()) text += line;
    return text;
  }

  const std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt> log_ =
      std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(100);
  Prng prng_{4};
  std::map<uint64_t, std::string> written_;
  int crashes_ = 0;
};

TEST_F(RocksDbJournalTest, ACleanStopLeavesTheFormatOfEarlierReleases) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_NO_FATAL_FAILURE(Write(1000));
  EXPECT_GT(options_.journal_counters->frames, 50u);
  ExpectFormat(7);
  store_.reset();
  ExpectFormat(4);
  EXPECT_FALSE(fs::exists(options_.directory + "/journal"));
  options_.max_journal_bytes = 0;
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(Scan(), written_);
  EXPECT_EQ(HighWater(), 1000u);
  ExpectFormat(4);
  EXPECT_THAT(Log(), ::testing::Not(::testing::HasSubstr("error")));
}

TEST_F(RocksDbJournalTest, AfterACrashTheJournalIsReadEvenIfItIsSwitchedOff) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_NO_FATAL_FAILURE(Write(10));
  ASSERT_NO_FATAL_FAILURE(AwaitWitnessed());
  ASSERT_EQ(options_.journal_counters->frames, 10u);
  Crash();
  ExpectFormat(7);
  options_.max_journal_bytes = 0;
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(Scan(), written_);
  EXPECT_EQ(HighWater(), 10u);
  store_.reset();
  ExpectFormat(4);
  EXPECT_THAT(Log(), ::testing::Not(::testing::HasSubstr("error"))) << "nothing was lost";
}

TEST_F(RocksDbJournalTest, ADamagedLastFrameIsDamageOnceTheWitnessKnowsOfIt) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_NO_FATAL_FAILURE(Write(10));
  ASSERT_NO_FATAL_FAILURE(AwaitWitnessed());
  Crash();
  ASSERT_TRUE(Damage(JournalFiles(), "batch 10."));
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(Scan().size(), 9u);
  EXPECT_EQ(HighWater(), 10u);
  EXPECT_THAT(Log(), ::testing::HasSubstr("is lost"));
}

TEST_F(RocksDbJournalTest, ALostJournalIsDamage) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_NO_FATAL_FAILURE(Write(10));
  ASSERT_NO_FATAL_FAILURE(AwaitWitnessed());
  Crash();
  fs::remove_all(options_.directory + "/journal");
  ASSERT_TRUE(Open().ok());
  EXPECT_THAT(Scan(), ::testing::IsEmpty());
  EXPECT_EQ(HighWater(), 10u);
}

TEST_F(RocksDbJournalTest, TheJournalOutlivesADatabaseThatIsGivenUp) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_NO_FATAL_FAILURE(Write(10));
  Crash();
  for (const auto& entry : fs::directory_iterator(options_.directory + "/rocksdb")) {
    if (entry.path().filename().string().starts_with("MANIFEST")) fs::remove(entry.path());
  }
  for (int round = 0; round < 2; ++round) {
    ASSERT_TRUE(Open().ok());
    EXPECT_EQ(Scan(), written_);
    EXPECT_EQ(HighWater(), 11u) << "one more than the journal's, whatever the witness knew";
  }
}

TEST_F(RocksDbJournalTest, AStopOnAFullDiskKeepsTheJournal) {
  std::atomic<uint64_t> free_bytes = 1ull << 40;
  options_.free_bytes = [&] { return free_bytes.load(); };
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_NO_FATAL_FAILURE(Write(10));
  free_bytes = 0;
  EXPECT_TRUE(absl::IsResourceExhausted(Append(11, "refused")));
  store_.reset();
  ExpectFormat(7);
  EXPECT_THAT(Log(), ::testing::HasSubstr("the journal was not emptied"));
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(Scan(), written_);
  free_bytes = 32 << 20;  // half of the reserve
  ASSERT_TRUE(Open().ok());
  store_.reset();
  ExpectFormat(4);
}

TEST_F(RocksDbJournalTest, AFileThatIsNeededAtOnceHasItsSpaceAndReadsAsZeros) {
  constexpr uint64_t kFileBytes = 1 << 20;
  JournalDirectory files(parent_ + "/journal", SetAsideFolder(parent_));
  const std::shared_ptr<JournalFile> file =
      files.Create({JournalTurn(1), 1}, kFileBytes, [] { return false; }).value();
  const std::string blocks(kMaxSectorBytes, 'x');
  ASSERT_TRUE(file->Write(kFileBytes - blocks.size(), blocks).ok());
  EXPECT_TRUE(file->ReadFromDisk(0, kFileBytes).value() ==
              std::string(kFileBytes - blocks.size(), '\0') + blocks);
}

TEST_F(RocksDbJournalTest, SmallFramesWriteZerosAheadWhereAFileIsOnlyAllocated) {
  constexpr uint64_t kFileBytes = 4 << 20;
  JournalDirectory files(parent_ + "/journal", SetAsideFolder(parent_));
  ASSERT_TRUE(files.Create({JournalTurn(1), 1}, kFileBytes, [] { return false; }).ok());
  const std::shared_ptr<JournalFile> file =
      files.Rename({JournalTurn(1), 1}, {JournalTurn(2), 1}).value();
  const std::string path = fs::directory_iterator(parent_ + "/journal")->path();
  const file::File same = file::File::Open(path, O_RDONLY).value();
  const auto written = [&] { return static_cast<uint64_t>(::lseek(same.fd(), 0, SEEK_HOLE)); };
  if (written() == kFileBytes || !UncachedFile::Open(path, O_RDONLY)->is_direct() ||
      file->sector_bytes() != kJournalBlockBytes) {
    GTEST_SKIP() << "this file system hides which blocks are only allocated";
  }
  std::string content;
  const auto write = [&](size_t bytes) {
    const std::string frame(bytes, static_cast<char>('a' + content.size() % 13));
    EXPECT_TRUE(file->Write(content.size(), frame).ok());
    content += frame;
  };
  for (int i = 0; i < 4; ++i) {
    write(252 << 10);
    write(kJournalBlockBytes);
    EXPECT_EQ(written(), content.size()) << "a load gets no zeros";
  }
  int extensions = 0;
  while (content.size() < kFileBytes) {
    extensions += written() == content.size() ? 1 : 0;
    write(kJournalBlockBytes);
  }
  EXPECT_LT(extensions, 16) << "of 768 frames";
  EXPECT_TRUE(file->ReadFromDisk(0, kFileBytes + kJournalBlockBytes).value() == content);
}

TEST_F(RocksDbJournalTest, AFileSystemWithoutDirectIo) {
  const std::string mounted = parent_ + "/ramfs";
  fs::create_directory(mounted);
  if (::mount("none", mounted.c_str(), "ramfs", 0, nullptr) != 0) {
    GTEST_SKIP() << "mounting a ramfs needs root";
  }
  EXPECT_FALSE(file::File::Open(mounted + "/probe", O_RDWR | O_CREAT | O_DIRECT).ok());
  options_.directory = mounted + "/node";
  options_.free_bytes = [] { return 1ull << 40; };  // a ramfs reports no size
  Begin();
  if (!HasFailure()) {
    Write(10);
    EXPECT_EQ(options_.journal_counters->frames, 10u);
    Crash();
    EXPECT_TRUE(Open().ok());
    EXPECT_EQ(Scan(), written_);
  }
  EXPECT_EQ(::umount2(mounted.c_str(), MNT_DETACH), 0);
}

}  // namespace
}  // namespace sextant::storage
