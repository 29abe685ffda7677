// Backups: what is restored is what was there, and whatever is missing or damaged is found and
// named.
#include "backup/full/backup.h"

#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>

#include "backup/files/sqlite_file.h"
#include "backup/files/volume_export.h"
#include "backup/files/volume_import.h"
#include "tests/support/s3_server.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"
#include "tests/support/volume_server_testing.h"

namespace sextant::backup {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;
using testing::StatusIs;

class BackupTest : public ::testing::Test {
 protected:
  BackupTest() {
    const std::string from = folder_.path() + "/from.db";
    MakeDatabase(from);
    EXPECT_OK(ImportVolume(server_.address(), *SqliteFile::Open(from, 4096), {}));
  }
  absl::StatusOr<Backup> Take() { return TakeBackup(server_.address(), "a", store_, {}); }
  absl::StatusOr<std::string> Restore(const Backup& backup) {
    std::string database;
    const absl::Status status = ReadBackup(backup, {}, [&](std::string_view pages) {
      database += pages;
      return absl::OkStatus();
    });
    if (!status.ok()) return status;
    return database;
  }

  testing::TemporaryFolder folder_;
  const std::string to_ = folder_.path() + "/backups";
  std::shared_ptr<ObjectStore> store_ = *OpenTarget(to_);
  VolumeServer server_;
};

TEST_F(BackupTest, GivesBackWhatWasThereAndIsProved) {
  auto backup = Take();
  ASSERT_OK(backup);
  EXPECT_TRUE(backup->is_whole());
  EXPECT_FALSE(backup->is_verified());
  EXPECT_THAT(FindBackup(store_, ""), StatusIs(absl::StatusCode::kNotFound));
  ASSERT_OK(VerifyBackup(&*backup, {}));
  EXPECT_TRUE(backup->is_verified()) << backup->proof->fault;

  const std::string now = folder_.path() + "/now.db";
  ASSERT_OK(ExportVolume(server_.address(), {}, now, file::Existing::kKeep, {}));
  const auto found = FindBackup(store_, "");
  ASSERT_OK(found);
  EXPECT_TRUE(Restore(*found) == file::Read(now));
  EXPECT_LT(found->manifest->StoredBytes(), fs::file_size(now));
  for (const auto& entry : fs::directory_iterator(found->path)) {
    EXPECT_THAT(entry.path().string(), ::testing::Not(HasSubstr("restored"))) << "left there";
  }
}

TEST_F(BackupTest, NamesTheDamagedPiece) {
  auto backup = Take();
  ASSERT_OK(backup);
  const std::string chunk = backup->path + "/pages-00000001.zst";
  {
    std::fstream file(chunk, std::ios::in | std::ios::out);
    file.seekp(static_cast<std::streamoff>(fs::file_size(chunk) / 2));
    const int byte = file.peek();
    file.put(static_cast<char>(byte ^ 1));
  }
  EXPECT_THAT(Restore(*backup), StatusIs(absl::StatusCode::kDataLoss, HasSubstr(chunk)));
  ASSERT_OK(VerifyBackup(&*backup, {}));
  EXPECT_FALSE(backup->is_verified());
  const auto listed = ListBackups(store_);
  ASSERT_OK(listed);
  ASSERT_EQ(listed->size(), 1u);
  EXPECT_THAT(listed->front().proof->fault, HasSubstr(chunk));
  fs::remove(chunk);
  EXPECT_THAT(Restore(*backup), StatusIs(absl::StatusCode::kDataLoss, HasSubstr("missing")));
}

TEST_F(BackupTest, IsNoneWithoutItsManifest) {
  const auto backup = Take();
  ASSERT_OK(backup);
  fs::remove(backup->path + "/manifest.json");
  const auto listed = ListBackups(store_);
  ASSERT_OK(listed);
  ASSERT_EQ(listed->size(), 1u);
  EXPECT_FALSE(listed->front().is_whole());
  EXPECT_THAT(Restore(listed->front()), StatusIs(absl::StatusCode::kNotFound));
}

TEST_F(BackupTest, GoesToS3AndIsVerifiedThere) {
  S3Server bucket;
  store_ = bucket.Open("s3://bucket/backups");
  auto backup = Take();
  ASSERT_OK(backup);
  ASSERT_OK(VerifyBackup(&*backup, {}));
  const auto found = FindBackup(store_, "");
  ASSERT_OK(found);
  const std::string now = folder_.path() + "/now.db";
  ASSERT_OK(ExportVolume(server_.address(), {}, now, file::Existing::kKeep, {}));
  EXPECT_TRUE(Restore(*found) == file::Read(now));

  ASSERT_OK(store_->Put(backup->name + "/pages-00000001.zst", "cut"));
  ASSERT_OK(VerifyBackup(&*backup, {}));
  EXPECT_THAT(backup->proof->fault, HasSubstr(backup->path + "/pages-00000001.zst is damaged"));
  EXPECT_THAT(FindBackup(store_, ""), StatusIs(absl::StatusCode::kNotFound));

  store_ = bucket.Open("s3://bucket/failed");
  server_.cluster().KillNodes();
  server_.cluster().writer().Shutdown();
  EXPECT_FALSE(Take().ok());
  EXPECT_TRUE(store_->List("")->empty());
}

TEST_F(BackupTest, LeavesNothingWhereItFails) {
  EXPECT_THAT(TakeBackup(server_.address(), "a", *OpenTarget(folder_.path() + "/not/there"), {}),
              StatusIs(absl::StatusCode::kNotFound));
  server_.cluster().KillNodes();
  server_.cluster().writer().Shutdown();
  EXPECT_FALSE(Take().ok());
  EXPECT_TRUE(fs::is_empty(to_));
}

}  // namespace
}  // namespace sextant::backup
