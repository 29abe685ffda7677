// Disk space of a raw volume in real processes: trimmed records and freed pages give it back.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <system_error>
#include <vector>

#include "client/record_logs.h"
#include "client/volume.h"
#include "common/base/prng.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "local-cluster/cluster_state.h"
#include "tests/integration/sextant_command_testing.h"
#include "tests/support/await.h"
#include "tests/support/status_matchers.h"

namespace sextant::testing {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kMiB = 1 << 20;

// The database `main` is idle beside the raw one, so its log stays in the oldest table.
class RawSpaceTest : public SextantCommandTest {
 protected:
  void TearDown() override {
    SextantCommandTest::TearDown();
    for (const std::string& disk : disks_) umount2(disk.c_str(), MNT_DETACH);
  }

  void Run(const std::string& command) const {
    const CommandResult result = RunCommand(Text(
        "SEXTANT_RETAIN_S=1 ", environment_, BinaryPath("sextant"), " ", command, " --dir ", dir_));
    ASSERT_EQ(result.exit_code, 0) << result.errors;
  }
  std::vector<std::string> Start() const {
    Run("cluster up --readers 0");
    Run("database create raw --engine raw --readers 0");
    return cli::LoadState(cli::DatabasePath(dir_, "raw"))->ComputeAddresses();
  }
  std::vector<std::string> Folders() const {
    std::vector<std::string> folders;
    for (const char* node : {"az1-a", "az1-b", "az2-a", "az2-b", "az3-a", "az3-b"}) {
      folders.push_back(cli::DataPath(dir_, node));
    }
    return folders;
  }
  // Of the fullest storage node. Its journal has a size of its own.
  uint64_t FolderBytes() const {
    uint64_t most = 0;
    for (const std::string& folder : Folders()) {
      uint64_t bytes = 0;
      for (const fs::directory_entry& file : fs::directory_iterator(folder + "/rocksdb")) {
        std::error_code is_gone;
        const uint64_t size = file.file_size(is_gone);
        if (!is_gone) bytes += size;
      }
      most = std::max(most, bytes);
    }
    return most;
  }
  std::string Noise(size_t size) {
    std::string bytes(size, '\0');
    for (char& byte : bytes) byte = static_cast<char>(prng_.Next());
    return bytes;
  }
  // Appends `mebibytes` records, or fewer if one is refused.
  absl::Status AppendRecords(client::RecordLogs* logs, uint64_t mebibytes) {
    ASSIGN_OR_RETURN(const auto writer, logs->Open("log"));
    for (uint64_t i = 0; i < mebibytes; ++i) {
      const std::string record = Noise(kMiB);
      RETURN_IF_ERROR(writer->Append({.records = {record}}).status());
      last_record_ = record;
    }
    return absl::OkStatus();
  }
  void WritePages(client::Volume* volume) {
    for (uint64_t page = 0; page < kPages;) {
      std::vector<client::PageEdit> edits;
      while (edits.size() < 256)
        edits.push_back({.page = page++, .image = last_page_ = Noise(4096)});
      ASSERT_OK(volume->Append(std::move(edits)).status());
    }
  }
  void ExpectFreedSpaceBack(client::Volume* volume) {
    // This node gets the frees from its peers.
    Run("cluster kill az3-b");
    ASSERT_OK(volume->Free(0, kPages - kKept));
    Run("cluster up");
    EXPECT_TRUE(Await([&] { return FolderBytes() < 16 * kMiB; })) << FolderBytes();
    EXPECT_EQ(volume->ReadPage(0).value_or(client::Page()).bytes, std::string(4096, '\0'));
    EXPECT_EQ(volume->ReadPage(kPages - 1).value_or(client::Page()).bytes, last_page_);
  }

  static constexpr uint64_t kPages = 48 * 256, kKept = 256;
  std::string environment_;
  std::string last_page_;
  Prng prng_{7};
  std::string last_record_;
  std::vector<std::string> disks_;
};

TEST_F(RawSpaceTest, FreedPagesGiveTheirSpaceBackWithoutFurtherWrites) {
  environment_ = "SEXTANT_JOURNAL_SIZE=1MiB ";  // the log goes to RocksDB
  client::Volume volume(Start());
  ASSERT_NO_FATAL_FAILURE(WritePages(&volume));
  ASSERT_GT(FolderBytes(), 48 * kMiB);
  ExpectFreedSpaceBack(&volume);
}

// An idle segment keeps up to 8 MiB as log, which is in the journal.
TEST_F(RawSpaceTest, SoDoThoseThatWereStoredAsOneTable) {
  client::Volume volume(Start());
  ASSERT_NO_FATAL_FAILURE(WritePages(&volume));
  ASSERT_TRUE(Await([&] { return FolderBytes() > 40 * kMiB; })) << FolderBytes();
  ExpectFreedSpaceBack(&volume);
}

TEST_F(RawSpaceTest, ALogWithRetentionKeepsLittleOfTenTimesItsSize) {
  constexpr uint64_t kLimitMiB = 8;
  client::RecordLogs logs(Start());
  ASSERT_OK(logs.Open("log").status());
  ASSERT_OK(logs.SetRetention("log", {.max_bytes = kLimitMiB * kMiB}));
  ASSERT_OK(AppendRecords(&logs, 10 * kLimitMiB));
  const auto is_trimmed = [&] {
    const absl::StatusOr<client::LogFacts> facts = logs.Describe("log");
    return facts.ok() && facts->bytes <= (kLimitMiB + 1) * kMiB;
  };
  ASSERT_TRUE(Await(is_trimmed));
  Run("cluster down");  // moves the log that is left from the journal into the folder
  Run("cluster up");
  EXPECT_TRUE(Await([&] { return FolderBytes() < 3 * kLimitMiB * kMiB; })) << FolderBytes();
}

class FullDisksTest : public RawSpaceTest {
 protected:
  void SetUp() override {
    RawSpaceTest::SetUp();
    if (unshare(CLONE_NEWNS) != 0 ||
        mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
      GTEST_SKIP() << "only root can mount small disks";
    }
  }
  // `mount_disk` puts a disk on the empty folder of a node.
  void MoveToDisks(const std::function<int(const fs::path&)>& mount_disk) {
    Run("cluster up --readers 0");
    Run("cluster down");
    for (const std::string& folder : Folders()) {
      fs::rename(folder, folder + ".old");
      fs::create_directory(folder);
      ASSERT_EQ(mount_disk(folder), 0);
      disks_.push_back(folder);
      fs::copy(folder + ".old", folder, fs::copy_options::recursive);
    }
  }
  void FillFenceReadAndTrim() {
    client::RecordLogs logs(Start(), {.patience = absl::Seconds(8)});
    // The client repeats an append for that long, in which the log before it is collected.
    const absl::Status refusal = AppendRecords(&logs, 256);
    ASSERT_EQ(refusal.code(), absl::StatusCode::kResourceExhausted) << refusal;
    EXPECT_THAT(std::string(refusal.message()),
                ::testing::HasSubstr("no space on the disks of az"));
    const uint64_t end = logs.Describe("log").value_or(client::LogFacts()).end;
    ASSERT_GT(end, 32u);

    // A restore fences the log and reads it, perhaps through a new writer.
    Run("cluster kill writer --database raw");
    Run("cluster start writer --database raw");
    ASSERT_TRUE(Await([&] { return logs.Open("log").ok(); }));
    const auto reader = logs.Read("log");
    for (uint64_t count = 0; count < end;) {
      const absl::StatusOr<client::RecordBatch> batch = reader->Next();
      ASSERT_OK(batch);
      ASSERT_FALSE(batch->records.empty());
      count += batch->records.size();
    }

    ASSERT_TRUE(Await([&] { return logs.Trim("log", end - 1).ok(); }));
    EXPECT_TRUE(Await([&] { return FolderBytes() < 16 * kMiB; })) << FolderBytes();
    const absl::StatusOr<client::RecordBatch> kept = logs.Read("log")->Next();
    ASSERT_OK(kept);
    EXPECT_TRUE(kept->records == std::vector{last_record_});
    EXPECT_TRUE(Await([&] { return AppendRecords(&logs, 16).ok(); }));
  }
};

TEST_F(FullDisksTest, FullDisksRefuseRecordsUntilTheLogIsTrimmed) {
  ASSERT_NO_FATAL_FAILURE(MoveToDisks([](const fs::path& folder) {
    return mount("tmpfs", folder.c_str(), "tmpfs", 0, "size=256m,mode=700");
  }));
  FillFenceReadAndTrim();
}

TEST_F(FullDisksTest, FullDisksMayBeOneThatAllNodesShare) {
  const fs::path disk = folder_.path() + "/disk";
  fs::create_directory(disk);
  ASSERT_EQ(mount("tmpfs", disk.c_str(), "tmpfs", 0, "size=1g"), 0);
  disks_.push_back(disk);
  ASSERT_NO_FATAL_FAILURE(MoveToDisks([&](const fs::path& folder) {
    const fs::path part = disk / folder.filename();
    fs::create_directory(part);
    fs::permissions(part, fs::perms::owner_all);
    return mount(part.c_str(), folder.c_str(), "none", MS_BIND, nullptr);
  }));
  FillFenceReadAndTrim();
}

}  // namespace
}  // namespace sextant::testing
