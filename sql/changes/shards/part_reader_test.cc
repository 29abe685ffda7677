// PartReader on a SQLite file that has the tables of a shard.
#include "sql/changes/shards/part_reader.h"

#include <gtest/gtest.h>

#include <string>

#include "sql/sqlite/prepare_pointer.h"
#include "tests/support/file_history.h"

namespace sextant::changes {
namespace {

class PartReaderTest : public ::testing::Test {
 protected:
  PartReaderTest() {
    map_.keys["t"] = "k";
    history_.Run(StoringMap() +
                 "CREATE TABLE t(k); INSERT INTO sextant_shard_commits VALUES(1, 7)");
    start_ = *reader_.Open(&history_, history_.lsn(), 4096);
  }
  std::string StoringMap() const {
    std::string text;
    for (const std::string& statement : shard::StoreMapSql(map_)) text += statement + ";";
    return text;
  }
  absl::StatusOr<Part> Read(const testing::FileHistory::Commit& commit) {
    return reader_.Read(commit.lsn, commit.redo());
  }
  // Prepares a record of this size, and then ends it with the changes of `sql`.
  absl::StatusOr<Part> Outcome(uint32_t record_bytes, const std::string& sql) {
    const std::string pointer =
        sql::EncodePreparePointer({.first_page = 100, .bytes = record_bytes});
    const std::string plain = **history_.Read(history_.lsn(), PageNo(0));
    const std::string prepared = std::string(plain).replace(72, pointer.size(), pointer);
    EXPECT_TRUE(reader_.Read(history_.lsn(), {{PageNo(0), true, prepared}})->is_prepare);
    testing::FileHistory::Commit outcome = history_.Run(sql);
    outcome.changes.insert(outcome.changes.begin(), {PageNo(0), Lsn(1), true, plain});
    return Read(outcome);
  }

  shard::ShardMap map_ = shard::EvenMap({VolumeId(5), VolumeId(6)});
  testing::FileHistory history_{4096};
  PartReader reader_;
  Part start_;
};

TEST_F(PartReaderTest, ReadsTheMarksThatChangeAndTheLayout) {
  EXPECT_EQ(start_.marks, (Marks{{1, 7}}));
  EXPECT_EQ(start_.layout->map, map_);
  EXPECT_EQ(Read(history_.Run("INSERT INTO t VALUES(1)"))->marks, Marks());
  map_ = shard::EvenMap({VolumeId(5), VolumeId(6), VolumeId(8)});
  const Part split = *Read(history_.Run(
      StoringMap() + "REPLACE INTO sextant_shard_commits VALUES(2, 9), (1002, 1), (102, 44)"));
  EXPECT_EQ(split.marks, (Marks{{2, 9}}));
  EXPECT_EQ(split.layout->map, map_);
  EXPECT_EQ(split.layout->origins.at(2), Lsn(44));
}

TEST_F(PartReaderTest, RefusesAnOutcomeWithoutAMarkUnlessItIsAnAbort) {
  EXPECT_EQ(Outcome(99, "REPLACE INTO sextant_shard_commits VALUES(1, 8)")->marks, (Marks{{1, 8}}));
  EXPECT_EQ(Outcome(99, "")->marks, Marks());
  EXPECT_TRUE(absl::IsFailedPrecondition(Outcome(99, "INSERT INTO t VALUES(1)").status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(Outcome(36, "").status()));
}

}  // namespace
}  // namespace sextant::changes
