// Tables go without being rewritten, also from a full disk and when they are damaged.
#include "storage-node/store/table_removal.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include "storage-node/store/disk_room.h"
#include "storage-node/store/rocksdb_open.h"
#include "tests/support/temporary_folder.h"

namespace sextant::storage {
namespace {

class TableRemovalTest : public ::testing::Test {
 protected:
  TableRemovalTest() {
    options_.create_if_missing = true;
    options_.disable_auto_compactions = true;
  }
  void Open() {
    db_ = nullptr;
    ASSERT_TRUE(OpenDb(&db_, options_, folder_.path()).ok());
  }
  // The key ranges of all tables overlap.
  void AddTable(const std::string& suffix) {
    for (const char* key : {"a", "z"}) ASSERT_TRUE(db_->Put({}, key + suffix, "value").ok());
    ASSERT_TRUE(db_->Flush({}).ok());
  }
  std::string OldestTable() {
    rocksdb::ColumnFamilyMetaData family;
    db_->GetColumnFamilyMetaData(&family);
    return family.levels[0].files.back().name;
  }
  std::string Keys() {
    std::string keys;
    const std::unique_ptr<rocksdb::Iterator> it(db_->NewIterator({}));
    for (it->SeekToFirst(); it->Valid(); it->Next()) keys += it->key().ToString();
    return it->status().ok() ? keys : it->status().ToString();
  }

  const sextant::testing::TemporaryFolder folder_;
  rocksdb::Options options_;
  std::unique_ptr<rocksdb::DB> db_;
};

TEST_F(TableRemovalTest, OnlyTheOldestGoesAndItNeedsNoSpace) {
  const std::shared_ptr<rocksdb::SstFileManager> space(rocksdb::NewSstFileManager(options_.env));
  options_.sst_file_manager = space;
  AllowTableRemoval(&options_);
  ASSERT_NO_FATAL_FAILURE(Open());
  for (const char* suffix : {"1", "2", "3"}) AddTable(suffix);
  space->SetCompactionBufferSize(kCompactionBufferBytes);
  space->SetMaxAllowedSpaceUsage(kCompactionBufferBytes);

  EXPECT_TRUE(RemoveOldestTable(db_.get(), db_->DefaultColumnFamily(), OldestTable()).ok());
  EXPECT_EQ(Keys(), "a2a3z2z3");
  EXPECT_TRUE(db_->CompactFiles({}, {OldestTable()}, 1).IsCompactionTooLarge());
  space->SetMaxAllowedSpaceUsage(0);
  EXPECT_TRUE(db_->CompactFiles({}, {OldestTable()}, 1).ok());
  EXPECT_EQ(Keys(), "a2a3z2z3") << "other compactions keep their keys";
}

TEST_F(TableRemovalTest, DamagedTablesOfEveryLevelGo) {
  ASSERT_NO_FATAL_FAILURE(Open());
  AddTable("1");
  ASSERT_TRUE(db_->CompactRange({}, nullptr, nullptr).ok());
  for (const char* suffix : {"2", "3"}) AddTable(suffix);
  db_ = nullptr;
  for (const auto& entry : std::filesystem::directory_iterator(folder_.path())) {
    if (entry.path().extension() == ".sst") std::fstream(entry.path()) << "garbage";
  }
  AllowEmptying(&options_);
  ASSERT_NO_FATAL_FAILURE(Open());
  EXPECT_NE(Keys(), "");
  EXPECT_TRUE(RemoveAllTables(db_.get(), db_->DefaultColumnFamily()).ok());
  EXPECT_EQ(Keys(), "");
}

}  // namespace
}  // namespace sextant::storage
