// Tests of IdReservations and ConflictPolicy.
#include <gtest/gtest.h>

#include "compute-node/transactions/conflict_policy.h"
#include "compute-node/transactions/id_reservations.h"

namespace sextant::sql {
namespace {

TEST(IdReservations, TransactionsWithOneSnapshotGetDifferentBlocks) {
  IdReservations ids;
  EXPECT_EQ(ids.Reserve(TransactionId(1), {.table = "t", .floor = 10, .count = 3}), 11);
  EXPECT_EQ(ids.Reserve(TransactionId(2), {.table = "t", .floor = 10, .count = 3}), 14);
  EXPECT_EQ(ids.Reserve(TransactionId(2), {.table = "u"}), 1);
  ids.Return("t", 12, 13);  // others follow them
  ids.Return("t", 15, 16);
  EXPECT_EQ(ids.Reserve(TransactionId(3), {.table = "t", .floor = 10}), 15);
  EXPECT_EQ(ids.Reserve(TransactionId(3), {.table = "t", .floor = INT64_MAX}), std::nullopt);
}

TEST(IdReservations, TheLockHolderAvoidsOnlyOpenReservations) {
  IdReservations ids;
  const IdRequest locked{.table = "t", .floor = 10, .has_write_lock = true};
  ids.NoteInserted("t", 20);
  EXPECT_EQ(ids.Reserve(TransactionId(1), {.table = "t", .floor = 10}), 21);
  EXPECT_EQ(ids.Reserve(TransactionId(2), locked), 22);
  ids.Release(TransactionId(1));
  ids.Release(TransactionId(2));
  EXPECT_EQ(ids.Reserve(TransactionId(3), locked), 11);
}

TEST(ConflictPolicy, TheFourthAttemptTakesTheWriteLock) {
  ConflictPolicy policy;
  const TransactionKind kind{.shape = "SELECT ?", .fingerprint = 1};
  for (int attempt = 0; attempt < 3; ++attempt) {
    EXPECT_FALSE(policy.Start(kind, Instant()));
    policy.NoteConflict(kind, "", Instant());
  }
  EXPECT_FALSE(policy.Start({.shape = "SELECT ?", .fingerprint = 2}, Instant()));
  EXPECT_TRUE(policy.Start(kind, Instant()));
  EXPECT_FALSE(policy.Start(kind, Instant()));
}

TEST(ConflictPolicy, AKindThatAlwaysConflictsFailsOnceInAHundred) {
  for (const bool has_budget : {true, false}) {
    ConflictPolicy policy;
    int conflicts = 0;
    for (uint64_t i = 0; i < 5000; ++i) {
      const TransactionKind kind{.shape = "SELECT ?", .fingerprint = i, .has_budget = has_budget};
      if (policy.Start(kind, Instant())) continue;
      policy.NoteConflict(kind, "", Instant());
      ++conflicts;
    }
    EXPECT_NEAR(conflicts, has_budget ? 32 + 50 : 5000, 2);
  }
}

TEST(ConflictPolicy, AStatementLocksItsRowsWhileThatIsOfUse) {
  ConflictPolicy policy;
  const Instant start;
  policy.NoteConflict({}, "read", start);
  EXPECT_EQ(policy.ModeOf("other", start), std::nullopt);
  EXPECT_EQ(policy.ModeOf("read", start), LockMode::kShared);
  policy.NoteReadThenChanged("read");
  policy.NoteUseful("read", start + absl::Seconds(50));
  EXPECT_EQ(policy.ModeOf("read", start + absl::Seconds(100)), LockMode::kExclusive);
  EXPECT_EQ(policy.ModeOf("read", start + absl::Seconds(111)), std::nullopt);
  EXPECT_FALSE(policy.locks_statements());
}

}  // namespace
}  // namespace sextant::sql
