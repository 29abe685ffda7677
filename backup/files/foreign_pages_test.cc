// Pages of another engine stop a copy of the database and an import. Sextant's own do not.
#include "backup/files/foreign_pages.h"

#include <map>

#include "backup/files/sqlite_file.h"
#include "backup/files/volume_export.h"
#include "backup/files/volume_import.h"
#include "common/base/coding.h"
#include "common/base/prng.h"
#include "common/file/file.h"
#include "common/page/scratch.h"
#include "sql/sqlite/page_one.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"
#include "tests/support/volume_server_testing.h"

namespace sextant::backup {
namespace {

constexpr size_t kTestPageBytes = 4096;

std::string PageWith(std::string_view bytes, size_t offset = 0) {
  return std::string(kTestPageBytes, '\0').replace(offset, bytes.size(), bytes);
}

// A database that has shrunk to its first page at LSN 100. Pages of zeros were never written.
class ShrunkDatabaseTest : public ::testing::TestWithParam<const char*> {
 protected:
  ShrunkDatabaseTest() {
    const testing::TemporaryFolder folder;
    const std::string path = folder.path() + "/large.db";
    RunSql(path, Text(GetParam(),
                      "; CREATE TABLE a(b); CREATE TABLE c(b); CREATE INDEX i ON c(b);"
                      "INSERT INTO a VALUES (randomblob(6000000));"
                      "INSERT INTO c VALUES (randomblob(9000)), ('text'), (zeroblob(9000));"
                      "DELETE FROM a"));
    const std::string bytes = *file::Read(path);
    page_one_ = {Lsn(100), bytes.substr(0, kTestPageBytes)};
    sql::SetDatabasePages(page_one_.bytes.data(), 1);
    end_ = bytes.size() / kTestPageBytes;
    for (uint64_t page = 1; page < end_; ++page) {
      const std::string image = bytes.substr(page * kTestPageBytes, kTestPageBytes);
      if (image != PageWith("")) pages_[page] = {Lsn(50), image};
    }
  }

  // The first foreign page if `more` are written too; 0: none.
  uint64_t Found(std::map<uint64_t, page::PageImage> more = {}) const {
    more.insert(pages_.begin(), pages_.end());
    ForeignPageFinder finder(page_one_);
    for (const auto& [number, image] : more) {
      if (!finder.Take(PageNo(number), image)) break;
    }
    return finder.found().value_or(PageNo(0)).value();
  }

  page::PageImage page_one_;
  std::map<uint64_t, page::PageImage> pages_;
  uint64_t end_ = 0;  // before it shrank
};

INSTANTIATE_TEST_SUITE_P(Settings, ShrunkDatabaseTest,
                         ::testing::Values("PRAGMA secure_delete = ON",
                                           "PRAGMA secure_delete = OFF",
                                           "PRAGMA auto_vacuum = INCREMENTAL"));

TEST_P(ShrunkDatabaseTest, ItsLeftoversAreNotForeign) { EXPECT_EQ(Found(), 0u); }

TEST_P(ShrunkDatabaseTest, ContentPositionOrAgeShowsAForeignPage) {
  const std::string text = PageWith("engine data");
  const std::string like_overflow = PageWith("engine data", 100);
  EXPECT_EQ(Found({{end_ + 5, {Lsn(60), text}}}), end_ + 5);
  EXPECT_EQ(Found({{65536, {Lsn(60), like_overflow}}}), 65536u);
  EXPECT_EQ(Found({{end_, {Lsn(101), like_overflow}}}), end_);
  EXPECT_EQ(Found({{262144, {Lsn(60), text}}}), 262144u);
}

TEST_P(ShrunkDatabaseTest, ErasedPagesAndAPreparedCommitAreNotForeign) {
  std::map<uint64_t, page::PageImage> more;
  uint64_t next = end_;
  for (; next < end_ + 10000; ++next) more[next] = {Lsn(200), PageWith("")};
  more[next] = {Lsn(60), PageWith("the end of an overflow chain", 4)};
  std::string record;
  PutFixed32(&record, 1);
  PutFixed64(&record, 77);
  for (const uint32_t shard : {0, 1}) {
    PutFixed32(&record, shard);
    PutFixed64(&record, Prng(shard).Next());
  }
  more[next + 20] = {Lsn(101), PageWith(record)};
  more[next + 21] = {Lsn(102), PageWith("its changes")};
  EXPECT_EQ(Found(more), 0u);
}

TEST(ScratchPage, IsRecognisedByRandomNumbersAtAnyOffset) {
  Prng prng(12345);
  for (size_t offset = 0; offset <= kTestPageBytes - 16; offset += 17) {
    std::string value;
    PutFixed64(&value, prng.Next());
    EXPECT_FALSE(page::IsScratchPage(PageWith(value + value, offset)));
    PutFixed64(&value, prng.Next());
    EXPECT_TRUE(page::IsScratchPage(PageWith(value, offset))) << offset;
  }
  EXPECT_FALSE(page::IsScratchPage(PageWith("")));
}

class ForeignPagesTest : public ::testing::Test {
 protected:
  ForeignPagesTest() { MakeDatabase(database_); }

  uint64_t Put(uint64_t page, const std::string& image) {
    return *volume_.Append({{.page = page, .image = image}});
  }
  absl::Status Import() {
    return ImportVolume(server_.address(), *SqliteFile::Open(database_, kTestPageBytes), {})
        .status();
  }
  absl::Status Export(const RestorePoint& moment = {}) {
    return ExportVolume(server_.address(), moment, folder_.path() + "/out.db",
                        file::Existing::kReplace, {})
        .status();
  }
  static auto NamesPage(uint64_t page) {
    return testing::StatusIs(absl::StatusCode::kFailedPrecondition,
                             ::testing::HasSubstr(Text("page ", page, " ")));
  }

  testing::TemporaryFolder folder_;
  const std::string database_ = folder_.path() + "/in.db";
  VolumeServer server_;
  client::Volume volume_{{server_.address()}};
};

TEST_F(ForeignPagesTest, AnExportFailsWhileTheVolumeHasOne) {
  ASSERT_OK(Import());
  const uint64_t before = Put(3000, PageWith(page::ScratchMark(), 99));
  const auto held = volume_.Hold();
  Put(9000, PageWith("engine data"));  // in another protection group
  EXPECT_THAT(Export(), NamesPage(9000));
  EXPECT_OK(Export({.lsn = Lsn(before)}));
  Put(9000, PageWith(""));
  EXPECT_OK(Export());
}

TEST_F(ForeignPagesTest, AVolumeWithoutADatabaseIsNotEmpty) {
  Put(7, PageWith("engine data", 100));
  EXPECT_THAT(Export(), NamesPage(7));
}

TEST_F(ForeignPagesTest, AnImportOverwritesNone) {
  Put(7, PageWith("engine data"));
  EXPECT_THAT(Import(), NamesPage(7));
  EXPECT_EQ(volume_.ReadPage(7)->bytes, PageWith("engine data"));
  Put(7, PageWith(""));
  Put(3000, PageWith("engine data"));
  EXPECT_OK(Import()) << "the file does not reach that far";
}

}  // namespace
}  // namespace sextant::backup
