// Databases into a volume and out of it: nothing changes on the way, and what is cut off or comes
// between leaves no volume that looks whole.
#include <filesystem>
#include <fstream>

#include "backup/files/page_loader.h"
#include "backup/files/sqlite_file.h"
#include "backup/files/volume_export.h"
#include "backup/files/volume_import.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"
#include "tests/support/volume_server_testing.h"

namespace sextant::backup {
namespace {

namespace fs = std::filesystem;
using file::Existing;
using testing::StatusIs;

class VolumeFilesTest : public ::testing::Test {
 protected:
  VolumeFilesTest() { MakeDatabase(from_); }

  absl::StatusOr<CopiedDatabase> Import(const Progress& progress = {}) {
    const absl::StatusOr<SqliteFile> file = SqliteFile::Open(from_, 4096);
    if (!file.ok()) return file.status();
    return ImportVolume(server_.address(), *file, progress);
  }
  absl::StatusOr<CopiedDatabase> Export(const RestorePoint& moment = {}) {
    return ExportVolume(server_.address(), moment, to_, Existing::kReplace, {});
  }

  static auto IsUnfinished() {
    return StatusIs(absl::StatusCode::kFailedPrecondition,
                    ::testing::HasSubstr("has not finished"));
  }

  testing::TemporaryFolder folder_;
  const std::string from_ = folder_.path() + "/from.db";
  const std::string to_ = folder_.path() + "/to.db";
  VolumeServer server_;
};

TEST_F(VolumeFilesTest, ADatabaseComesOutAsItWentIn) {
  const auto in = Import();
  ASSERT_OK(in);
  const auto out = Export();
  ASSERT_OK(out);
  EXPECT_EQ(out->pages, in->pages);
  EXPECT_EQ(out->lsn, in->lsn);
  EXPECT_EQ(fs::file_size(to_), fs::file_size(from_));
  // All but the header's counters.
  EXPECT_EQ(file::Read(to_)->substr(100), file::Read(from_)->substr(100));
  EXPECT_EQ(RunSql(to_, "PRAGMA integrity_check"), "ok");
  EXPECT_EQ(RunSql(to_, "SELECT count(*) FROM t"), "5000");
}

TEST_F(VolumeFilesTest, ExportsAnyMomentThatIsKept) {
  const auto empty = Export();
  ASSERT_OK(empty);
  EXPECT_EQ(empty->pages, 0u);
  EXPECT_EQ(RunSql(to_, "PRAGMA integrity_check"), "ok");
  const auto in = Import();
  ASSERT_OK(in);
  const auto then = Export({.lsn = in->lsn});
  ASSERT_OK(then);
  EXPECT_EQ(then->pages, in->pages);
  // The last commit of the import has two records.
  EXPECT_THAT(Export({.lsn = Lsn(in->lsn.value() - 2)}), IsUnfinished());
  EXPECT_THAT(Export({.lsn = Lsn(in->lsn.value() + 1000)}),
              StatusIs(absl::StatusCode::kOutOfRange));
  EXPECT_EQ(fs::file_size(to_), in->bytes());  // what failed has replaced nothing
}

TEST_F(VolumeFilesTest, AVolumeTakesOneDatabaseOnly) {
  ASSERT_OK(Import());
  EXPECT_THAT(Import(), StatusIs(absl::StatusCode::kFailedPrecondition));
}

TEST_F(VolumeFilesTest, WhatIsCutOffIsNoDatabaseAndCanBeginAnew) {
  const auto write_to_it = [this](uint64_t, uint64_t) {
    std::ofstream(from_, std::ios::app) << "more";
  };
  EXPECT_THAT(Import(write_to_it), StatusIs(absl::StatusCode::kAborted));
  EXPECT_THAT(Export(), IsUnfinished());
  ASSERT_OK(Import());
  ASSERT_OK(Export());
  EXPECT_EQ(RunSql(to_, "PRAGMA integrity_check"), "ok");
}

TEST_F(VolumeFilesTest, AMarkLastsUntilTheVolumeIsFilledOrLeftEmpty) {
  const auto check = [this] {
    return CheckIsComplete({server_.address()}, server_.cluster().writer().vdl());
  };
  ASSERT_OK(MarkIncomplete(server_.address()));
  EXPECT_THAT(Export(), IsUnfinished());
  EXPECT_THAT(check(), IsUnfinished());
  ASSERT_OK(FinishEmpty(server_.address()));
  EXPECT_OK(Export());
  ASSERT_OK(MarkIncomplete(server_.address()));
  ASSERT_OK(Import());
  EXPECT_OK(check());
  EXPECT_THAT(MarkIncomplete(server_.address()), StatusIs(absl::StatusCode::kFailedPrecondition));
}

TEST_F(VolumeFilesTest, GivesWayToADatabaseThatSomebodyBegan) {
  bool has_begun = false;
  const auto begin_another = [&](uint64_t, uint64_t) {
    if (std::exchange(has_begun, true)) return;
    compute::WriterVolume& writer = server_.cluster().writer();
    const auto view = writer.OpenView(writer.head());
    ASSERT_OK(view);
    const auto base = writer.ReadPage(**view, PageNo(0));
    ASSERT_OK(base);
    std::string after = (*base)->bytes;
    after.replace(0, 7, "another");
    absl::StatusOr<Lsn> lsn = absl::AbortedError("not yet");
    while (absl::IsAborted(lsn.status())) lsn = writer.Append({{PageNo(0), *base, after}});
    ASSERT_OK(lsn);
  };
  EXPECT_THAT(Import(begin_another), StatusIs(absl::StatusCode::kAborted));
}

}  // namespace
}  // namespace sextant::backup
