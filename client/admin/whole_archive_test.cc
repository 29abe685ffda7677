// The archive of a database is reported as no better than that of its worst shard.
#include "client/admin/whole_archive.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace sextant::admin {
namespace {

v1::ArchiveProgress ArchivedThrough(uint64_t lsn) {
  v1::ArchiveProgress archive;
  archive.set_to("/mnt/archive");
  archive.set_lsn(lsn);
  return archive;
}

v1::ArchiveProgress WithShard(const std::optional<v1::ArchiveProgress>& shard,
                              v1::ArchiveProgress whole = ArchivedThrough(7)) {
  AddShardToArchive("shard-1", shard, &whole);
  return whole;
}

TEST(WholeArchiveTest, TheSlowestShardCounts) {
  v1::ArchiveProgress shard = ArchivedThrough(3);
  shard.set_behind_seconds(40);
  EXPECT_EQ(WithShard(shard).behind_seconds(), 40);
  EXPECT_EQ(WithShard(shard).lsn(), 7U);
  EXPECT_EQ(WithShard(shard).trouble(), "");
  EXPECT_EQ(WithShard(ArchivedThrough(0)).lsn(), 0U);
}

TEST(WholeArchiveTest, AShardThatIsSilentOrNotArchivedIsTrouble) {
  EXPECT_EQ(WithShard(std::nullopt).trouble(), "shard-1: no writer answers");
  EXPECT_EQ(WithShard(std::nullopt).lsn(), 0U);
  EXPECT_THAT(WithShard(v1::ArchiveProgress()).trouble(), ::testing::HasSubstr("backup start"));
}

TEST(WholeArchiveTest, WithoutAnArchiveOnlyAShardThatStillHasOneIsTrouble) {
  EXPECT_EQ(WithShard(std::nullopt, {}).trouble(), "");
  EXPECT_THAT(WithShard(ArchivedThrough(3), {}).trouble(), ::testing::HasSubstr("backup stop"));
}

}  // namespace
}  // namespace sextant::admin
