// The archive of a raw volume: sparse snapshots, freed pages, and a volume that changes its kind.
#include <gmock/gmock.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backup/files/sparse_file.h"
#include "common/base/status.h"
#include "common/raw/layout.h"
#include "compute-node/archiver/snapshot.h"
#include "tests/support/archiver_testing.h"

namespace sextant::backup {
namespace {

class SparseArchiveTest : public ArchiverTest {
 protected:
  using Pages = std::map<uint64_t, std::string>;

  // One commit. An empty text frees its page.
  void Commit(const Pages& texts) {
    const auto guard = cluster_->write_lock().AcquireBlocking(embedded::kLong);
    const auto view = volume().OpenView(volume().head());
    std::vector<compute::PageWrite> writes;
    for (const auto& [number, text] : texts) {
      std::string after = text;
      if (!after.empty()) after.resize(4096);
      expected_[number] = after;
      if (after.empty()) expected_.erase(number);
      writes.push_back({PageNo(number), *volume().ReadPage(**view, PageNo(number)), after});
    }
    last_ = *volume().Append(std::move(writes));
    history_[last_] = expected_;
    ASSERT_TRUE(testing::Await([&] { return volume().vdl() >= last_; }));
  }
  // Over the two pages of the fixture's database.
  void BecomeRaw() {
    std::string header(4096, '\0');
    raw::MarkAsRaw(&header);
    Commit({{0, header}, {1, ""}});
  }

  absl::StatusOr<Pages> Restore(const RestorePoint& moment) {
    const auto file = file::AtomicFile::Create(folder_.path() + "/copy", file::Existing::kReplace);
    RETURN_IF_ERROR(RestoreDatabase(OpenArchive().get(), moment, file->partial(), {}).status());
    ASSIGN_OR_RETURN(const SparseFile sparse, SparseFile::Open(file->partial().path(), {}));
    ASSIGN_OR_RETURN(const std::vector<client::PageEdit> edits, sparse.Read(0, sparse.pages()));
    Pages pages;
    for (const client::PageEdit& edit : edits) pages[edit.page] = edit.image.value();
    return pages;
  }

  Pages expected_;
  std::map<Lsn, Pages> history_;
};

TEST_F(SparseArchiveTest, EveryCommitComesBackThroughFreesAndARestart) {
  BecomeRaw();
  Commit({{2000, "kept"}, {2001, "freed later"}, {400000, "far"}, {9000, "freed before"}});
  Commit({{9000, ""}});
  StartArchiver();
  ASSERT_TRUE(testing::Await([&] { return HasVerified(1); }));
  const SnapshotId first = OpenArchive()->catalog().snapshots.front().id;
  history_ = {{first.lsn, expected_}};
  Commit({{2001, ""}, {400000, "far, changed"}});
  Commit({{9000, "used again"}});
  ASSERT_TRUE(testing::Await([&] { return IsArchived(last_); }));
  RestartWriter();
  Commit({{2001, "again"}, {400000, ""}});
  StartArchiver();
  ASSERT_TRUE(testing::Await([&] { return IsArchived(last_); }));
  for (const auto& [lsn, pages] : history_) {
    const absl::StatusOr<Pages> restored = Restore({.lsn = lsn});
    ASSERT_OK(restored.status());
    EXPECT_TRUE(*restored == pages) << "LSN " << lsn;
  }

  EXPECT_EQ(OpenArchive()->GetIndex(first)->chunks.size(), 4U) << "with that of the setting";
  const std::string stored = *file::Read(OpenArchive()->PathOf(FolderOf(first) + kIndex));
  EXPECT_EQ(stored.substr(0, 5), "SXA1P") << "earlier releases refuse this kind";
}

TEST_F(SparseArchiveTest, ASnapshotStoresOnlyTheChunksThatHaveChanged) {
  BecomeRaw();
  Commit({{2000, "freed"}, {5000, "kept"}, {9000, "changed"}});
  StartArchiver();
  ASSERT_TRUE(testing::Await([&] { return HasVerified(1); }));
  Commit({{2000, ""}, {9000, "changed again"}});
  ASSERT_TRUE(testing::Await([&] { return IsArchived(last_); }));
  StopArchiver();

  const std::unique_ptr<Archive> archive = OpenArchive();
  const SnapshotId first = archive->catalog().snapshots.back().id;
  SnapshotId second = first;
  second.lsn = last_;
  const ArchivedPoint point{.lsn = last_, .view = volume().OpenView(last_).value()};
  const Pace unpaced = [](uint64_t) { return absl::OkStatus(); };
  ASSERT_OK(TakeSnapshot(&volume(), archive.get(), second, point, std::nullopt, unpaced));
  const PageIndex index = archive->GetIndex(second).value();
  std::vector<std::string> names;
  for (const PageChunk& chunk : index.chunks) names.push_back(chunk.name);
  EXPECT_THAT(names, ::testing::ElementsAre(PagesName(first, 0), PagesName(first, 4),
                                            PagesName(second, 8), PagesName(first, 256)));

  ASSERT_OK(VerifySnapshot(
      &volume(), archive.get(), archive->catalog().snapshots.back(), [&] { return point; },
      unpaced));
  EXPECT_TRUE(HasVerified(2));
  EXPECT_TRUE(Restore({}).value() == expected_);
}

TEST_F(SparseArchiveTest, AVolumeThatBecomesRawGetsANewSnapshot) {
  StartArchiver();
  ASSERT_TRUE(testing::Await([&] { return HasVerified(1); }));
  ASSERT_EQ(Sql("INSERT INTO t VALUES (1, 7, '')"), "");
  const Lsn as_database = last_;
  ASSERT_TRUE(testing::Await([&] { return IsArchived(as_database); }));
  BecomeRaw();
  Commit({{2000, "engine data"}});
  ASSERT_TRUE(testing::Await([&] { return HasVerified(2) && IsArchived(last_); }))
      << archiver_->status().trouble << archiver_->status().progress.trouble;
  EXPECT_TRUE(Restore({}).value() == expected_);
  EXPECT_EQ(Ask({.lsn = as_database}, "SELECT n FROM t"), "7;");
  // No log leads from the snapshot that earlier releases can read into the raw volume.
  EXPECT_EQ(Windows(OpenArchive()->catalog()).size(), 2U);
}

}  // namespace
}  // namespace sextant::backup
