// Every table file under the RocksDB store damaged in every way, at its beginning, middle and end:
// what lay in it is damaged, never absent. The tables of a level follow one another closely here,
// as those of a large node do: that is where RocksDB's own iterators lose errors.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <spdlog/spdlog.h>

#include <set>

#include "fault/cluster/file_damage.h"
#include "rocksdb/db.h"
#include "storage-node/store/rocksdb_open.h"
#include "tests/support/live_folder.h"
#include "tests/support/rocksdb_store_testing.h"

namespace sextant::storage {
namespace {

constexpr uint64_t kTableBytes = 96 << 10;
constexpr uint64_t kFirstPage = 300, kPageCount = 60, kBatches = 60;

class RocksDbTablesTest : public RocksDbStoreTest {
 protected:
  void SetUp() override {
    spdlog::set_level(spdlog::level::off);
    Prng prng(11);
    ASSERT_TRUE(Open().ok());
    ASSERT_TRUE(Promise(7, "node", Lsn(1)).ok());
    for (uint64_t i = 1; i <= kBatches; ++i) {
      log_[i] = Noise(&prng, 5000);
      ASSERT_TRUE(Append(i, log_[i]).ok());
    }
    for (uint64_t page = kFirstPage; page < kFirstPage + kPageCount; ++page) {
      pages_[page] = Noise(&prng, 8192);
      ASSERT_TRUE(store_->WritePage(segment_, PageNo(page), {Lsn(page), pages_[page]}).ok());
    }
    store_.reset();
    ASSERT_NO_FATAL_FAILURE(MakeSmallTables());
    image_ = options_.directory;
  }
  void TearDown() override { spdlog::set_level(spdlog::level::info); }

  // As after years of compaction: many tables, one behind the other in a level.
  void MakeSmallTables() {
    const std::string path = options_.directory + "/rocksdb";
    rocksdb::Options options;
    options.target_file_size_base = kTableBytes;
    options.level_compaction_dynamic_level_bytes = true;
    std::vector<std::string> names;
    ASSERT_TRUE(rocksdb::DB::ListColumnFamilies(options, path, &names).ok());
    std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
    for (const std::string& name : names) descriptors.emplace_back(name, options);
    std::vector<rocksdb::ColumnFamilyHandle*> families;
    std::unique_ptr<rocksdb::DB> db;
    ASSERT_TRUE(OpenDb(&db, options, path, descriptors, &families).ok());
    for (rocksdb::ColumnFamilyHandle* family : families) {
      rocksdb::CompactRangeOptions all;
      all.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
      EXPECT_TRUE(db->CompactRange(all, family, nullptr, nullptr).ok());
      db->DestroyColumnFamilyHandle(family);
    }
  }
  void GoOnWithACopy() {
    store_.reset();
    options_.directory = parent_ + "/trial";
    fs::remove_all(options_.directory);
    fs::copy(image_, options_.directory, fs::copy_options::recursive);
  }
  bool BeganAnew() { return store_->LoadStates()->front().log_start == Lsn(); }

  // How many pages and batches are whole. None is wrong, and none absent without a word.
  size_t CountWhole() {
    std::set<uint64_t> scanned;
    size_t whole = 0;
    const auto end = store_->ScanPages(
        segment_, PageNo(0), 1000, [&](PageNo page, Lsn, const absl::StatusOr<page::PageImage>&) {
          EXPECT_EQ(page.value() / 100, kFirstPage / 100) << page << " is another segment's";
          scanned.insert(page.value());
        });
    EXPECT_TRUE(end.ok()) << end.status();
    const auto listed = store_->ListPages(segment_, PageNo(0), 1000);
    EXPECT_TRUE(listed.ok()) << listed.status();
    for (const auto& [page, bytes] : pages_) {
      const auto image = store_->ReadPage(segment_, PageNo(page), Lsn(1000));
      if (image.ok() && image->has_value()) {
        EXPECT_EQ((*image)->bytes, bytes) << "page " << page;
        ++whole;
      } else {
        EXPECT_TRUE(absl::IsDataLoss(image.status()) || BeganAnew()) << "page " << page;
      }
      EXPECT_TRUE(scanned.contains(page) || BeganAnew()) << "page " << page;
      EXPECT_TRUE(std::ranges::count(*listed, PageNo(page)) == 1 || BeganAnew()) << page;
    }
    EXPECT_GE(HighWater(), kBatches);  // a batch below it that is not there is damaged
    for (const auto& [position, bytes] : Scan()) {
      EXPECT_EQ(bytes, log_[position]);
      ++whole;
    }
    return whole;
  }

  std::string image_;
  std::map<uint64_t, std::string> log_, pages_;
};

// All that they say is known from elsewhere.
TEST_F(RocksDbTablesTest, NothingIsLostWithTheOtherFiles) {
  GoOnWithACopy();
  ASSERT_TRUE(Open().ok());
  const DirectoryId id = store_->directory();
  std::vector<std::string> files = {"SEXTANT", "witness.0", "witness.1", "rocksdb/CURRENT",
                                    "rocksdb/IDENTITY"};
  store_.reset();
  image_ = parent_ + "/image";
  fs::copy(options_.directory, image_, fs::copy_options::recursive);
  for (const auto& entry : fs::directory_iterator(image_ + "/rocksdb")) {
    const std::string name = entry.path().filename().string();
    if (name.starts_with("OPTIONS")) files.push_back("rocksdb/" + name);
  }
  EXPECT_GE(files.size(), 6u);
  for (const std::string& file : files) {
    for (const fault::Harm harm : fault::kHarms) {
      SCOPED_TRACE(Text(file, " ", fault::NameOf(harm)));
      GoOnWithACopy();
      ASSERT_TRUE(fault::Inflict(harm, options_.directory + "/" + file).ok());
      for (int start = 0; start < 2; ++start) {
        const absl::Status opened = Open();
        ASSERT_TRUE(opened.ok()) << opened;
        EXPECT_EQ(store_->directory(), id);
        EXPECT_EQ(Epoch(), 7u);
        EXPECT_EQ(CountWhole(), kPageCount + kBatches);
        EXPECT_FALSE(BeganAnew());
      }
    }
  }
}

// RocksDB takes a damaged end of the manifest for a torn one, and zeros for room that was never
// written: it would open without the tables that are named there.
TEST_F(RocksDbTablesTest, AManifestDoesNotForgetTablesInSilence) {
  GoOnWithACopy();
  ASSERT_TRUE(Open().ok());
  for (uint64_t page = kFirstPage; page < kFirstPage + kPageCount; ++page) {
    pages_[page][0] ^= 1;
    ASSERT_TRUE(store_->WritePage(segment_, PageNo(page), {Lsn(500), pages_[page]}).ok());
    if (page % 30 == 0) {
      ASSERT_TRUE(store_->FlushPages().ok());
    }
  }
  ASSERT_TRUE(store_->FlushPages().ok());  // three tables: a fourth one would begin a compaction
  image_ = parent_ + "/image";             // as a killed process leaves it
  testing::CopyLiveFolder(options_.directory, image_);
  std::string manifest;
  for (const auto& entry : fs::directory_iterator(image_ + "/rocksdb")) {
    const std::string name = entry.path().filename().string();
    if (name.starts_with("MANIFEST")) manifest = "/rocksdb/" + name;
  }
  const uint64_t size = fs::file_size(image_ + manifest);
  const auto expect_nothing_silent = [&] {
    const absl::Status opened = Open();
    ASSERT_TRUE(opened.ok()) << opened;
    EXPECT_EQ(Epoch(), 7u);
    if (BeganAnew()) {
      EXPECT_GT(HighWater(), kBatches);  // a position that nothing lies at
    } else {
      EXPECT_EQ(CountWhole(), kPageCount + kBatches);
    }
  };
  for (const fault::Harm harm : fault::kHarms) {
    SCOPED_TRACE(fault::NameOf(harm));
    GoOnWithACopy();
    ASSERT_TRUE(fault::Inflict(harm, options_.directory + manifest).ok());
    expect_nothing_silent();
  }
  for (uint64_t lost = 1; lost < size; lost += size / 40) {
    SCOPED_TRACE(Text(lost, " of ", size, " bytes are gone"));
    GoOnWithACopy();
    fs::resize_file(options_.directory + manifest, size - lost);
    expect_nothing_silent();
  }
}

TEST_F(RocksDbTablesTest, WhatATableHeldIsDamagedNotAbsent) {
  const std::vector<fs::path> tables = Files(".sst");
  ASSERT_GE(tables.size(), 8u);
  for (const fs::path& table : tables) {
    for (const fault::Harm harm : fault::kHarms) {
      const std::string name = table.filename().string();
      SCOPED_TRACE(Text(name, " ", fault::NameOf(harm)));
      GoOnWithACopy();
      ASSERT_TRUE(fault::Inflict(harm, options_.directory + "/rocksdb/" + name).ok());
      for (int start = 0; start < 2; ++start) {  // the first one reads, the second one rewrites
        const absl::Status opened = Open();
        ASSERT_TRUE(opened.ok()) << opened;
        EXPECT_EQ(Epoch(), 7u);
        // No more is lost than what a table or two hold.
        EXPECT_GT(CountWhole(), kPageCount + kBatches - 3 * kTableBytes / 5000);
      }
    }
  }
}

}  // namespace
}  // namespace sextant::storage
