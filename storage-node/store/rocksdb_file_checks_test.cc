// Files of an open store that are deleted, damaged or unreadable: it saves what it still has.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include "common/file/file.h"
#include "storage-node/store/rocksdb_errors.h"
#include "storage-node/store/set_aside.h"
#include "storage-node/store/uncached_file.h"
#include "tests/support/await.h"
#include "tests/support/live_folder.h"
#include "tests/support/rocksdb_store_testing.h"

namespace sextant::storage {
namespace {

// Its first bytes give EIO, as a bad sector does.
constexpr char kUnreadableFile[] = "/proc/self/mem";

class RocksDbFileChecksTest : public RocksDbStoreTest {
 protected:
  void SetUp() override { spdlog::set_level(spdlog::level::off); }

  void Begin() {
    ASSERT_TRUE(Open().ok());
    ASSERT_TRUE(Promise(7).ok());
    ASSERT_TRUE(testing::Await([&] {
      return options_.max_journal_bytes == 0 || options_.journal_counters->file_bytes > 0;
    }));
    Write(10);
  }
  void Write(int batches) {
    for (int i = 0; i < batches; ++i) {
      const uint64_t position = written_.size() + 1;
      written_[position] = Noise(&prng_, 2000);
      ASSERT_TRUE(Append(position, written_[position]).ok());
    }
  }
  void Scrub() {
    for (const FileCheck& check : store_->PlanFileChecks()) check();
  }
  // Goes on with a copy of the files, as a killed process would leave them.
  void Kill() {
    testing::CopyLiveFolder(options_.directory, parent_ + "/killed");
    store_.reset();
    options_.directory = parent_ + "/killed";
  }
  void ExpectWhole() {
    const absl::Status opened = Open();
    ASSERT_TRUE(opened.ok()) << opened;
    EXPECT_EQ(Scan(), written_);
    EXPECT_EQ(store_->LoadHighWater(segment_)->value().scl, Lsn(written_.size()));
  }
  // Whether a file that was set aside contains a part of that batch.
  bool IsSetAside(uint64_t position) {
    for (const auto& entry : fs::recursive_directory_iterator(options_.directory + "/damaged")) {
      const std::string bytes = file::Read(entry.path()).value_or("");
      if (bytes.find(written_[position].substr(1000, 50)) != std::string::npos) return true;
    }
    return false;
  }

  Prng prng_{3};
  std::map<uint64_t, std::string> written_;
};

TEST_F(RocksDbFileChecksTest, AFailedReadIsDamageAndAFailedWriteIsNot) {
  rocksdb::Env* const env = rocksdb::Env::Default();
  std::string bytes(16, '\0');
  EXPECT_TRUE(IsDamage(rocksdb::ReadFileToString(env, kUnreadableFile, &bytes)));
  std::unique_ptr<rocksdb::RandomAccessFile> table;
  ASSERT_TRUE(env->NewRandomAccessFile(kUnreadableFile, &table, {}).ok());
  rocksdb::Slice part;
  bytes.resize(16);
  EXPECT_TRUE(IsDamage(table->Read(0, bytes.size(), &part, bytes.data())));
  std::unique_ptr<rocksdb::RandomRWFile> written;
  ASSERT_TRUE(env->NewRandomRWFile(kUnreadableFile, &written, {}).ok());
  const rocksdb::Status write = written->Write(0, "x");
  EXPECT_TRUE(write.IsIOError() && !IsDamage(write)) << write.ToString();
  EXPECT_TRUE(absl::IsDataLoss(UncachedFile::Open(kUnreadableFile, O_RDONLY)->Read(0, 9).status()));
}

TEST_F(RocksDbFileChecksTest, TheScrubLeavesIntactFilesAlone) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_TRUE(Open().ok());
  Write(10);
  const std::vector<fs::path> logs = Files(".log");
  Scrub();
  EXPECT_EQ(Files(".log"), logs);
  EXPECT_FALSE(store_->IsMendedByOpening());
}

TEST_F(RocksDbFileChecksTest, TheScrubSavesADamagedWriteAheadLogFromMemory) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_TRUE(Damage(Files(".log"), written_[10].substr(100, 50)));
  Scrub();
  Kill();
  ExpectWhole();
}

TEST_F(RocksDbFileChecksTest, TheScrubFindsADamagedTableThatIsInTheBlockCache) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_TRUE(Open().ok());
  ASSERT_EQ(Scan(), written_);
  ASSERT_TRUE(Damage(Files(".sst"), written_[1].substr(100, 50)));
  Scrub();
  EXPECT_TRUE(store_->IsMendedByOpening());
  ASSERT_TRUE(Open().ok());
  EXPECT_FALSE(Scan().contains(2));
  EXPECT_TRUE(IsSetAside(2)) << "it shared its block with the damage";
  ASSERT_TRUE(store_->RemoveSetAside(store_->FilesSetAside()).ok());
  EXPECT_EQ(SetAsideFolder(options_.directory).Bytes(), 0u);
}

TEST_F(RocksDbFileChecksTest, TheScrubReplacesDamagedWitnessFiles) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_TRUE(Open().ok());
  for (const char* name : {"/witness.0", "/witness.1"}) {
    fs::resize_file(options_.directory + name, 9);
  }
  Scrub();
  Kill();
  ExpectWhole();
}

TEST_F(RocksDbFileChecksTest, AWriteAheadLogThatIsRewrittenIsSetAside) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  Kill();
  ASSERT_TRUE(Damage(Files(".log"), written_[5].substr(100, 50)));
  ASSERT_TRUE(Open().ok());
  EXPECT_TRUE(IsSetAside(5));
}

TEST_F(RocksDbFileChecksTest, EveryDatabaseThatIsGivenUpIsKept) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  for (size_t round = 1; round <= 2; ++round) {
    store_.reset();
    for (const fs::path& path : Files("")) {
      if (path.filename().string().starts_with("MANIFEST")) fs::remove(path);
    }
    ASSERT_TRUE(Open().ok());
    EXPECT_EQ(store_->FilesSetAside().size(), round);
    EXPECT_TRUE(IsSetAside(1));
  }
}

TEST_F(RocksDbFileChecksTest, AStopSavesWhatWasInDeletedFiles) {
  options_.max_journal_bytes = 1 << 20;
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_NO_FATAL_FAILURE(Begin());  // the first batches now lie in a table
  for (const char* suffix : {".log", ".sst"}) {
    for (const fs::path& path : Files(suffix)) fs::remove(path);
  }
  for (const char* name : {"/journal", "/witness.0", "/witness.1"}) {
    fs::remove_all(options_.directory + name);
  }
  ExpectWhole();
  EXPECT_THAT(store_->FilesSetAside(), ::testing::IsEmpty());
}

TEST_F(RocksDbFileChecksTest, AnIdleStoreReplacesDeletedFiles) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_TRUE(Open().ok());
  for (const fs::path& path : Files(".log")) fs::remove(path);
  fs::remove(options_.directory + "/witness.0");
  ASSERT_TRUE(testing::Await(
      [&] { return !Files(".log").empty() && fs::exists(options_.directory + "/witness.0"); }));
}

TEST_F(RocksDbFileChecksTest, AnErasedDirectoryStaysEmpty) {
  options_.max_journal_bytes = 1 << 20;
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_TRUE(Open().ok());
  ASSERT_TRUE(testing::Await([&] { return options_.journal_counters->file_bytes > 0; }));
  fs::rename(options_.directory, parent_ + "/erased");
  fs::create_directory(options_.directory);
  store_.reset();
  EXPECT_TRUE(fs::is_empty(options_.directory));
}

}  // namespace
}  // namespace sextant::storage
