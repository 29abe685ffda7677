// The tables of the log in the worst moment: a compaction is to begin while one is being deleted.
#include "storage-node/store/log_tables.h"

#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>

#include "absl/cleanup/cleanup.h"
#include "common/base/check.h"
#include "storage-node/store/rocksdb_open.h"
#include "storage-node/store/rocksdb_options.h"
#include "storage-node/store/rocksdb_store_impl.h"
#include "storage-node/store/store_codec.h"
#include "tests/support/await.h"
#include "tests/support/rocksdb_store_testing.h"

namespace sextant::storage {
namespace {

constexpr uint64_t kTables = 70, kDropped = 65;  // more than stay unmerged

// Runs on RocksDB's only thread for compactions, after what waits for it already.
void OnCompactionThread(std::function<void()> job) {
  const auto run = [](void* job) {
    (*std::unique_ptr<std::function<void()>>(static_cast<std::function<void()>*>(job)))();
  };
  rocksdb::Env::Default()->Schedule(run, new std::function<void()>(std::move(job)),
                                    rocksdb::Env::Priority::LOW);
}

// Keeps compactions waiting until the list of tables is being written. That goes on when the first
// of them has chosen its tables, or has found nothing to do.
class WorstMoment : public rocksdb::EventListener,
                    public std::enable_shared_from_this<WorstMoment> {
 public:
  void KeepCompactionsWaiting() {
    OnCompactionThread([self = shared_from_this()] { AwaitSet(self->may_begin_); });
  }
  void LetCompactionsBegin() { may_begin_ = true; }
  void Arm() { is_armed_ = true; }

  bool ShouldBeNotifiedOnFileIO() override { return true; }
  void OnFileSyncFinish(const rocksdb::FileOperationInfo& file) override {
    if (file.path.find("MANIFEST") == std::string::npos || !is_armed_.exchange(false)) return;
    LetCompactionsBegin();
    OnCompactionThread([self = shared_from_this()] { self->has_chosen_ = true; });
    AwaitSet(has_chosen_);
  }
  void OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo&) override {
    has_chosen_ = true;
  }
  void OnBackgroundError(rocksdb::BackgroundErrorReason, rocksdb::Status* error) override {
    SEXTANT_CHECK(error->ok()) << error->ToString();  // whatever comes next would wait for ever
  }

 private:
  static void AwaitSet(const std::atomic<bool>& flag) {
    EXPECT_TRUE(sextant::testing::Await([&flag] { return flag.load(); }));
  }

  std::atomic<bool> may_begin_{false}, is_armed_{false}, has_chosen_{false};
};

TEST_F(RocksDbStoreTest, ATableOfTheLogIsNotDeletedTwice) {
  const auto moment = std::make_shared<WorstMoment>();
  RocksDatabase database;
  const absl::Cleanup release = [&] { moment->LetCompactionsBegin(); };
  const rocksdb::Status opened =
      OpenDb(&database.db, DatabaseOptions(options_, /*create=*/true, moment), parent_ + "/db",
             Families(options_), &database.families);
  ASSERT_TRUE(opened.ok()) << opened.ToString();
  rocksdb::DB* const db = database.db.get();
  rocksdb::ColumnFamilyHandle* const log = database.families[kLog];
  const auto count_tables = [&] {
    rocksdb::ColumnFamilyMetaData family;
    db->GetColumnFamilyMetaData(log, &family);
    return family.levels[0].files.size();
  };
  moment->KeepCompactionsWaiting();
  for (uint64_t i = 1; i <= kTables; ++i) {
    ASSERT_TRUE(db->Put({}, log, LogKey(segment_, LogPosition(i)), "batch").ok());
    ASSERT_TRUE(db->Flush({}, log).ok());
  }
  LogTables tables(db, log);
  SegmentState state{.segment = segment_};
  ASSERT_TRUE(tables.Tidy({state}).ok());
  EXPECT_EQ(count_tables(), kTables);  // all of them count, and are to be merged

  moment->Arm();
  state.first_position = LogPosition(kDropped + 1);
  ASSERT_TRUE(tables.Tidy({state}).ok());
  EXPECT_EQ(count_tables(), kTables - kDropped);
  ASSERT_TRUE(db->Put({}, log, LogKey(segment_, LogPosition(kTables + 1)), "goes on").ok());
  EXPECT_TRUE(db->Flush({}, log).ok());
}

}  // namespace
}  // namespace sextant::storage
