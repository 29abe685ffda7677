// The RocksDB store on a disk that is full: it refuses batches, and goes on with all else.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <atomic>
#include <cerrno>
#include <cstring>
#include <set>

#include "absl/cleanup/cleanup.h"
#include "storage-node/store/overdraft.h"
#include "storage-node/store/rocksdb_errors.h"
#include "tests/support/await.h"
#include "tests/support/rocksdb_store_testing.h"

namespace sextant::storage {
namespace {

constexpr uint64_t kMiB = 1 << 20;

class RocksDbRoomTest : public RocksDbStoreTest {
 protected:
  // A disk of its own, on which flushes and compactions come soon.
  void UseDisk(uint64_t capacity) {
    faults_ = std::make_shared<FaultInjectionFileSystem>();
    faults_->SetCapacity(capacity);
    env_ = rocksdb::NewCompositeEnv(faults_);
    options_.env = env_.get();
    options_.free_bytes = [faults = faults_] { return faults->FreeBytes(); };
    options_.disk_reserve_bytes = kMiB;
    options_.log_memtable_bytes = options_.page_memtable_bytes = kMiB;
    options_.max_wal_bytes = 8 * kMiB;
  }

  // Appends until the disk takes no more, whatever runs in the background; any other refusal is a
  // failure.
  void Fill() {
    int refused = 0;
    const auto is_full = [&] {
      const absl::Status status = Append(next_, Noise(&prng_, 20'000));
      if (status.ok()) ++next_;
      EXPECT_TRUE(status.ok() || absl::IsResourceExhausted(status)) << status;
      refused += !status.ok();
      return refused == 300 || HasFailure();
    };
    ASSERT_TRUE(sextant::testing::Await(is_full));
    ASSERT_FALSE(HasFailure());
  }
  // The log begins at `first`, as after a collection.
  absl::Status DropLogBelow(uint64_t first) {
    const auto states = store_->LoadStates();
    if (!states.ok() || states->empty()) return absl::InternalError("no segment");
    SegmentState state = states->front();
    state.first_position = LogPosition(first);
    return store_->Commit({.states = {state}, .log_drops = {{segment_, state.first_position}}});
  }
  bool AwaitRoom() {
    const std::string beyond_overdraft = Noise(&prng_, 20'000);
    return sextant::testing::Await([&] { return Append(next_, beyond_overdraft).ok(); });
  }

  Prng prng_{5};
  uint64_t next_ = 1;
};

TEST_F(RocksDbRoomTest, AFullDiskTakesPromisesAndServesReads) {
  UseDisk(48 * kMiB);
  ASSERT_TRUE(Open().ok());
  ASSERT_NO_FATAL_FAILURE(Fill());
  EXPECT_GT(next_, 100u);
  for (uint64_t epoch = 1; epoch <= 3; ++epoch) {
    EXPECT_TRUE(Promise(epoch).ok());
    EXPECT_EQ(Scan().size(), next_ - 1);
    ASSERT_TRUE(Open().ok());
    EXPECT_EQ(Epoch(), epoch);
    ASSERT_NO_FATAL_FAILURE(Fill());  // what a start gives back
  }
}

TEST_F(RocksDbRoomTest, WhatIsDroppedOnAFullDiskGivesItsRoomBack) {
  UseDisk(48 * kMiB);
  ASSERT_TRUE(Open().ok());
  ASSERT_TRUE(Promise(1).ok());
  for (int round = 0; round < 2; ++round) {
    ASSERT_NO_FATAL_FAILURE(Fill());
    const uint64_t before = next_;
    ASSERT_TRUE(DropLogBelow(next_ - 10).ok());
    ASSERT_TRUE(AwaitRoom());
    ASSERT_NO_FATAL_FAILURE(Fill());
    EXPECT_GT(next_, before + 100);
  }
}

// The rest of the log is larger than what is free: nothing could write it anew.
TEST_F(RocksDbRoomTest, TheOldestTablesOfTheLogGoAsTheyAre) {
  UseDisk(48 * kMiB);
  ASSERT_TRUE(Open().ok());
  ASSERT_TRUE(Promise(1).ok());
  ASSERT_NO_FATAL_FAILURE(Fill());
  const uint64_t full = next_, free = faults_->FreeBytes();
  const LogPosition first(full / 2);
  ASSERT_TRUE(DropLogBelow(first.value()).ok());
  EXPECT_TRUE(sextant::testing::Await([&] { return faults_->FreeBytes() > free + 10 * kMiB; }));
  EXPECT_EQ(Scan(first).size(), full - full / 2);
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(Scan(first).size(), full - full / 2);
}

// Somebody else has taken all there is: not even what the log holds could be flushed.
TEST_F(RocksDbRoomTest, AStoreOpensOnADiskThatIsFullToTheBrim) {
  UseDisk(256 * kMiB);
  options_.log_memtable_bytes = options_.max_wal_bytes = 32 * kMiB;  // it flushes nothing by itself
  ASSERT_TRUE(Open().ok());
  for (; next_ <= 500; ++next_) ASSERT_TRUE(Append(next_, Noise(&prng_, 20'000)).ok());
  faults_->SetCapacity(256 * kMiB - faults_->FreeBytes());
  ASSERT_EQ(faults_->FreeBytes(), 0u);
  for (uint64_t epoch = 1; epoch <= 3; ++epoch) {
    EXPECT_TRUE(Promise(epoch).ok());
    EXPECT_EQ(Append(next_, "refused").code(), absl::StatusCode::kResourceExhausted);
    const absl::Status opened = Open();
    ASSERT_TRUE(opened.ok()) << opened;
    EXPECT_EQ(Epoch(), epoch);
    EXPECT_EQ(Scan().size(), 500u);
  }
  faults_->SetCapacity(256 * kMiB);
  EXPECT_TRUE(AwaitRoom());
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(Scan().size(), 501u);
}

TEST_F(RocksDbRoomTest, PageVersionsAreRefusedBeforeFlushesLackRoom) {
  UseDisk(48 * kMiB);
  ASSERT_TRUE(Open().ok());
  ASSERT_NO_FATAL_FAILURE(Fill());
  absl::Status status;
  for (uint64_t page = 0; status.ok() && page < 10'000; ++page) {
    status = store_->WritePage(segment_, PageNo(page), {Lsn(1), Noise(&prng_, 8192)});
  }
  EXPECT_EQ(status.code(), absl::StatusCode::kResourceExhausted) << status;
  EXPECT_TRUE(store_->FlushPages().ok());
  EXPECT_TRUE(Promise(1).ok());
}

TEST_F(RocksDbRoomTest, AFewSmallBatchesPassWhenOthersHaveTakenTheReserve) {
  std::atomic<uint64_t> free = 1024 * kMiB;
  options_.free_bytes = [&free] { return free.load(); };
  const absl::Cleanup close = [this] { store_.reset(); };
  ASSERT_TRUE(Open().ok());
  for (int shortage = 0; shortage < 2; ++shortage) {
    free = 20 * kMiB;
    ASSERT_EQ(store_->RoomLeft(), kMostOverdraftBytes);
    EXPECT_FALSE(Append(next_, Noise(&prng_, 2 * kMiB)).ok());
    int accepted = 0;
    for (; accepted < 20 && Append(next_, Noise(&prng_, 100'000)).ok(); ++accepted) ++next_;
    EXPECT_EQ(accepted, 10);
    ASSERT_TRUE(sextant::testing::Await([&] {
      free = 20 * kMiB;
      const bool is_renewed = store_->RoomLeft() == kMostOverdraftBytes;
      free = 1024 * kMiB;  // for the store to see between two questions
      return is_renewed;
    }));
  }
  free = kMiB;
  EXPECT_EQ(store_->RoomLeft(), 0u);
}

// Other nodes on the disk count the space of unflushed versions as free.
TEST_F(RocksDbRoomTest, NoMoreThanAShareOfTheFreeSpaceStaysUnflushed) {
  options_.free_bytes = [] { return 96 * kMiB; };
  ASSERT_TRUE(Open().ok());
  const size_t tables = Files(".sst").size();
  for (uint64_t page = 0; page < 12 * kMiB / 8192; ++page) {
    ASSERT_TRUE(store_->WritePage(segment_, PageNo(page), {Lsn(1), Noise(&prng_, 8192)}).ok());
  }
  EXPECT_GT(Files(".sst").size(), tables);
}

TEST_F(RocksDbRoomTest, NoFileTakesSpaceAheadOfItsContent) {
  ASSERT_TRUE(Open().ok());
  ASSERT_TRUE(Append(1, "first").ok());
  for (const auto& file : fs::directory_iterator(options_.directory + "/rocksdb")) {
    struct stat facts {};
    ASSERT_EQ(stat(file.path().c_str(), &facts), 0);
    EXPECT_LT(facts.st_blocks * 512, facts.st_size + kMiB) << file.path();
  }
}

// The log of a full disk has become page versions, and their compaction does not fit.
TEST_F(RocksDbRoomTest, ACompactionThatLacksRoomStopsNoDeletes) {
  std::atomic<uint64_t> free = 1024 * kMiB;
  options_.free_bytes = [&free] { return free.load(); };
  options_.disk_reserve_bytes = 8 * kMiB;
  const absl::Cleanup close = [this] { store_.reset(); };
  ASSERT_TRUE(Open().ok());
  for (uint64_t page = 0; page < 1800; ++page) {
    ASSERT_TRUE(store_->WritePage(segment_, PageNo(page), {Lsn(1), Noise(&prng_, 8192)}).ok());
  }
  ASSERT_TRUE(store_->FlushPages().ok());
  ASSERT_TRUE(Open().ok());
  free = 14 * kMiB;
  EXPECT_EQ(store_->RoomLeft(), OverdraftLimit(8 * kMiB))
      << "room that was kept for the compaction stays so";

  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(store_->RoomLeft(), 4 * kMiB);
  // RocksDB would stop all writes at 36 tables.
  for (uint64_t round = 2; round < 50; ++round) {
    ASSERT_TRUE(Append(next_++, "frees a page").ok());
    ASSERT_TRUE(store_->WritePage(segment_, PageNo(round), {Lsn(round), "page"}).ok());
    ASSERT_TRUE(store_->WritePage(segment_, PageNo(1799), {Lsn(round), "page"}).ok());
    ASSERT_TRUE(store_->FlushPages().ok());
  }
}

TEST_F(RocksDbRoomTest, WriteAheadLogsGoBeforeTheyHaveTakenTheRoom) {
  options_.free_bytes = [] { return 40 * kMiB; };
  options_.disk_reserve_bytes = kMiB;
  ASSERT_TRUE(Open().ok());
  ASSERT_TRUE(Append(1, "first").ok());
  const fs::path log = std::ranges::max(Files(".log"));
  ASSERT_TRUE(Append(2, Noise(&prng_, 12 * kMiB)).ok());
  EXPECT_TRUE(sextant::testing::Await([&] { return !fs::exists(log); }));
}

TEST_F(RocksDbRoomTest, AQuotaIsAFullDisk) {
  rocksdb::Status error = rocksdb::Status::IOError("While appending", std::strerror(EDQUOT));
  EXPECT_TRUE(absl::IsAborted(FromRocks(error, "commit")));
  FirstError first([] {});
  first.OnBackgroundError(rocksdb::BackgroundErrorReason::kCompaction, &error);
  EXPECT_TRUE(error.ok() && first.Get().ok()) << "the compaction is tried again";
}

TEST_F(RocksDbRoomTest, NoPartOfTheBallastRepeats) {
  ASSERT_TRUE(Open().ok());
  std::ifstream ballast(options_.directory + "/BALLAST", std::ios::binary);
  std::set<std::string> sectors;
  for (std::string sector(512, '\0'); ballast.read(sector.data(), 512);) sectors.insert(sector);
  EXPECT_EQ(sectors.size(), 4 * kMiB / 512);
}

}  // namespace
}  // namespace sextant::storage
