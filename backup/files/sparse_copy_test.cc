// Sparse copies: every used page comes back, nothing else does, and damage is found.
#include <gmock/gmock.h>

#include <filesystem>
#include <map>
#include <string>

#include "backup/archive/setting.h"
#include "backup/files/raw_volume.h"
#include "backup/files/sparse_file.h"
#include "backup/files/volume_export.h"
#include "backup/files/volume_import.h"
#include "backup/full/backup.h"
#include "backup/restore/restored_file.h"
#include "common/base/prng.h"
#include "common/base/status.h"
#include "common/file/atomic_file.h"
#include "common/page/scratch.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"
#include "tests/support/volume_server_testing.h"

namespace sextant::backup {
namespace {

using ::testing::HasSubstr;
using testing::StatusIs;
using UsedPages = std::map<uint64_t, std::string>;

std::string Padded(std::string text, size_t page_bytes = 4096) {
  text.resize(page_bytes);
  return text;
}

class SparseFileTest : public ::testing::Test {
 protected:
  // Returns the file's bytes.
  std::string WriteFile(const UsedPages& pages, uint32_t page_bytes = 4096) {
    std::string bytes;
    const auto append = [&bytes](std::string_view piece) {
      bytes += piece;
      return absl::OkStatus();
    };
    SparseWriter writer(page_bytes, append, {});
    for (const auto& [number, image] : pages) EXPECT_OK(writer.Add(number, image));
    const auto written = writer.Finish(Lsn(1)).value();
    EXPECT_EQ(FileBytes(written), bytes.size());
    EXPECT_OK(file::WriteAtomically(path_, bytes));
    return bytes;
  }
  absl::StatusOr<UsedPages> ReadFile() {
    ASSIGN_OR_RETURN(const SparseFile sparse, SparseFile::Open(path_, {}));
    ASSIGN_OR_RETURN(const std::vector<client::PageEdit> edits, sparse.Read(0, sparse.pages()));
    UsedPages pages;
    for (const client::PageEdit& edit : edits) pages[edit.page] = edit.image.value();
    return pages;
  }

  testing::TemporaryFolder folder_;
  const std::string path_ = folder_.path() + "/copy";
};

TEST_F(SparseFileTest, LeavesOutZerosAndTheSettingButNoDataInItsPlace) {
  const uint64_t reserved = SettingPage(4096).value();
  UsedPages pages = {{0, Padded("a")}, {reserved, Padded("b")}, {uint64_t{1} << 40, Padded("c")}};
  UsedPages given = pages;
  given[5] = Padded("");
  WriteFile(given);
  EXPECT_TRUE(ReadFile().value() == pages);
  given[reserved] = *EncodeSetting(VolumeId(7), ArchiveSetting{.to = "there"}, 4096);
  WriteFile(given);
  pages.erase(reserved);
  EXPECT_TRUE(ReadFile().value() == pages);
}

TEST_F(SparseFileTest, RefusesEveryCutAndEveryChangedByte) {
  const std::string bytes = WriteFile({{0, Padded("a", 16)}, {9, Padded("b", 16)}}, 16);
  for (size_t i = 0; i < bytes.size(); ++i) {
    ASSERT_OK(file::WriteAtomically(path_, bytes.substr(0, i)));
    EXPECT_THAT(ReadFile().status(), StatusIs(absl::StatusCode::kDataLoss)) << i;
    std::string changed = bytes;
    changed[i] ^= 1;
    ASSERT_OK(file::WriteAtomically(path_, changed));
    EXPECT_FALSE(ReadFile().ok()) << i;
  }
}

TEST_F(SparseFileTest, APageFileHoldsOnlyUsedPages) {
  const file::AtomicFile scratch = *file::AtomicFile::Create(path_, file::Existing::kReplace);
  RestoredFile pages(scratch.partial(), 16, /*is_sparse=*/true);
  UsedPages model;
  Prng prng(1);
  for (int step = 0; step < 3000; ++step) {
    const uint64_t number = (prng.Between(0, 9) << 50) + prng.Between(62, 65);
    const std::string image = Padded(prng.Between(0, 1) == 0 ? "" : Text(step), 16);
    ASSERT_OK(pages.Write(number, image));
    model[number] = image;
    if (page::IsBlank(image)) model.erase(number);
    ASSERT_EQ(pages.Read(number, 1).value(), image);
    SparseComparison comparison(pages);
    for (const auto& [used, bytes] : model) ASSERT_OK(comparison.Take(used, bytes));
    ASSERT_EQ(comparison.first_difference(), std::nullopt) << step;
  }
  EXPECT_LE(scratch.partial().Size().value(), 20U * 64 * 16);
}

TEST_F(SparseFileTest, AComparisonFindsPagesThatOnlyOneSideHas) {
  const file::AtomicFile scratch = *file::AtomicFile::Create(path_, file::Existing::kReplace);
  RestoredFile pages(scratch.partial(), 1, /*is_sparse=*/true);
  ASSERT_OK(pages.Write(3, "a"));
  ASSERT_OK(pages.Write(700, "b"));
  const auto compare = [&pages](const UsedPages& other) {
    SparseComparison comparison(pages);
    for (const auto& [number, image] : other) EXPECT_OK(comparison.Take(number, image));
    return comparison.first_difference();
  };
  EXPECT_EQ(compare({{3, "a"}, {700, "b"}}), std::nullopt);
  EXPECT_EQ(compare({{700, "b"}}), 3U);
  EXPECT_EQ(compare({{3, "a"}}), 700U);
  EXPECT_EQ(compare({{3, "a"}, {700, "c"}}), 700U);
  EXPECT_EQ(compare({{3, "a"}, {5, "c"}, {700, "b"}}), 5U);
  EXPECT_EQ(compare({{3, "a"}, {700, "b"}, {701, "c"}}), 701U);
}

class SparseCopyTest : public SparseFileTest {
 protected:
  static UsedPages PagesAt(const VolumeServer& server, bool is_physical = true) {
    client::Volume volume({server.address()}, {.is_physical = is_physical});
    UsedPages pages;
    EXPECT_OK(volume.ScanUsed(0, **volume.Hold(), [&](uint64_t number, const client::Page& used) {
      pages[number] = used.bytes;
      return true;
    }));
    return pages;
  }
  static void Put(const VolumeServer& server, uint64_t number, const std::string& text) {
    client::Volume volume({server.address()});
    ASSERT_OK(volume.Append({{.page = number, .image = Padded(text)}}).status());
  }
  absl::Status Import(const Progress& progress = {}) {
    ASSIGN_OR_RETURN(const SparseFile sparse, SparseFile::Open(path_, {}));
    return ImportVolume(target_.address(), sparse, progress).status();
  }

  VolumeServer target_;
};

TEST_F(SparseCopyTest, ARawVolumeComesBackWithoutItsFreedPages) {
  const VolumeServer source;
  ASSERT_OK(MakeRawVolume({source.address()}));
  for (const uint64_t number : {0, 1, 64, 5000}) Put(source, number, Text("page ", number));
  ASSERT_OK(client::Volume({source.address()}).Free(64, 1));
  const auto copied = ExportVolume(source.address(), {}, path_, file::Existing::kKeep, {});
  ASSERT_OK(copied);
  EXPECT_EQ(copied->pages, 4U) << "the header, and three of the engine";
  ASSERT_OK(Import());
  EXPECT_TRUE(client::Volume({target_.address()}).Facts()->is_raw);
  EXPECT_TRUE(PagesAt(target_) == PagesAt(source));
  EXPECT_EQ(PagesAt(target_, /*is_physical=*/false).at(5000), Padded("page 5000"));
}

TEST_F(SparseCopyTest, AnEngineOnTheFirstPageHasAProvedBackup) {
  const VolumeServer source;
  for (const uint64_t number : {0, 1, 9000}) Put(source, number, Text("page ", number));
  auto backup = TakeBackup(source.address(), "a", *OpenTarget(folder_.path() + "/backups"), {});
  ASSERT_OK(backup);
  ASSERT_OK(VerifyBackup(&*backup, {}));
  EXPECT_TRUE(backup->is_verified()) << backup->proof->fault;
  EXPECT_EQ(backup->proof->warning, "");
  EXPECT_THAT(file::Read(backup->path + "/manifest.json").value(), HasSubstr("\"format\": 2"));

  auto restored = *file::AtomicFile::Create(path_, file::Existing::kKeep);
  ASSERT_OK(ReadBackup(*backup, {}, [&](std::string_view part) { return restored.Append(part); }));
  ASSERT_OK(restored.Commit());
  ASSERT_OK(Import());
  EXPECT_EQ(PagesAt(target_).size(), 3U);
  EXPECT_TRUE(PagesAt(target_) == PagesAt(source));

  std::filesystem::resize_file(backup->path + "/pages-00000001.zst", 10);
  ASSERT_OK(VerifyBackup(&*backup, {}));
  EXPECT_FALSE(backup->is_verified());
}

TEST_F(SparseCopyTest, AnInterruptedImportCanBeRepeatedWithAnotherFile) {
  const std::string bytes = WriteFile({{0, Padded("a")}, {7, Padded("b")}, {8, Padded("c")}});
  const auto disturb = [&](uint64_t, uint64_t) {
    std::filesystem::resize_file(path_, bytes.size() + 1);
  };
  EXPECT_THAT(Import(disturb), StatusIs(absl::StatusCode::kAborted));
  EXPECT_FALSE(PagesAt(target_).contains(0));
  EXPECT_TRUE(PagesAt(target_).contains(8));
  EXPECT_THAT(ExportVolume(target_.address(), {}, path_, file::Existing::kReplace, {}).status(),
              StatusIs(absl::StatusCode::kFailedPrecondition,
                       HasSubstr("import into this database has not finished")));

  const UsedPages later = {{0, Padded("a")}, {7, Padded("later")}};
  WriteFile(later);
  ASSERT_OK(Import());
  EXPECT_TRUE(PagesAt(target_) == later);
}

TEST_F(SparseCopyTest, AnImportOverwritesNothing) {
  WriteFile({{0, Padded("a", 512)}}, 512);
  EXPECT_THAT(Import(), StatusIs(absl::StatusCode::kInvalidArgument, HasSubstr("--page-size 512")));
  WriteFile({{0, Padded("a")}});
  Put(target_, 3000, "engine data");
  EXPECT_THAT(Import(), StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("page 3000")));
  EXPECT_TRUE(PagesAt(target_) == UsedPages({{3000, Padded("engine data")}}));
}

TEST_F(SparseCopyTest, NoFileIsImportedIntoARawVolume) {
  ASSERT_OK(MakeRawVolume({target_.address()}));
  const auto refusal = StatusIs(absl::StatusCode::kFailedPrecondition, HasSubstr("--engine raw"));
  WriteFile({{0, Padded("a")}});
  EXPECT_THAT(Import(), refusal);
  const std::string database = folder_.path() + "/in.db";
  MakeDatabase(database);
  EXPECT_THAT(ImportVolume(target_.address(), *SqliteFile::Open(database, 4096), {}).status(),
              refusal);
  EXPECT_EQ(PagesAt(target_).size(), 1U);
}

}  // namespace
}  // namespace sextant::backup
