// Tests of IdReservations, of IsProgramByKey, and of the states of a transaction.
#include <gtest/gtest.h>

#include "compute-node/transactions/id_reservations.h"
#include "compute-node/transactions/program_reach.h"
#include "compute-node/transactions/transaction_state.h"

namespace sextant::sql {
namespace {

// Whether an upsert with this instruction before its write is by key. It ends with a comment.
bool IsUpsertByKey(const Instruction& one) {
  const Instruction program[] = {
      {"Init", 0, 9}, {"OpenWrite", 1}, {"NotExists", 1, 7}, one,      {"Insert", 1},
      {"Noop"},       {"Goto", 0, 8},   {"Insert", 1},       {"Halt"}, {"Transaction"}};
  return IsProgramByKey(program, /*is_insert=*/true);
}

TEST(ProgramReach, NeitherAnUnknownOpcodeNorAJumpOverTheWriteIsByKey) {
  EXPECT_TRUE(IsUpsertByKey({"Add", 0, 6}));
  EXPECT_TRUE(IsUpsertByKey({"Ne", 0, 4}));
  EXPECT_FALSE(IsUpsertByKey({"OfALaterVersion"}));
  for (const int target : {5, 6, 8}) EXPECT_FALSE(IsUpsertByKey({"Ne", 0, target})) << target;
}

TEST(IdReservations, TransactionsWithOneSnapshotGetDifferentBlocks) {
  IdReservations ids;
  EXPECT_EQ(ids.Reserve(LockOwner(1), {.table = "t", .floor = 10, .count = 3}), 11);
  EXPECT_EQ(ids.Reserve(LockOwner(2), {.table = "t", .floor = 10, .count = 3}), 14);
  EXPECT_EQ(ids.Reserve(LockOwner(2), {.table = "u"}), 1);
  ids.Return("t", 12, 13);  // others follow them
  ids.Return("t", 15, 16);
  EXPECT_EQ(ids.Reserve(LockOwner(3), {.table = "t", .floor = 10}), 15);
  EXPECT_EQ(ids.Reserve(LockOwner(3), {.table = "t", .floor = INT64_MAX}), std::nullopt);
}

TEST(IdReservations, TheLockHolderAvoidsOnlyOpenReservations) {
  IdReservations ids;
  const IdRequest locked{.table = "t", .floor = 10, .has_write_lock = true};
  ids.NoteInserted("t", 20);
  EXPECT_EQ(ids.Reserve(LockOwner(1), {.table = "t", .floor = 10}), 21);
  EXPECT_EQ(ids.Reserve(LockOwner(2), locked), 22);
  ids.Release(LockOwner(1));
  ids.Release(LockOwner(2));
  EXPECT_EQ(ids.Reserve(LockOwner(3), locked), 11);
}

TEST(TransactionState, OnlyABeginGivesARecordAndOnlyAYieldGivesUpTheWriteLock) {
  using enum TransactionEvent;
  for (int number = 0; number <= static_cast<int>(TransactionState::kRouterExclusive); ++number) {
    const auto state = static_cast<TransactionState>(number);
    EXPECT_TRUE(StateAfter(state, kRouterLock).has_value()) << "a router may lock at any time";
    EXPECT_EQ(StateAfter(state, kRouterYield).has_value(), IsRecorded(state)) << number;
    EXPECT_EQ(StateAfter(state, kEscalate).has_value(), IsRecorded(state)) << number;
    for (const TransactionEvent event :
         {kBegin, kBecomeConcurrent, kPin, kEscalate, kDropRecord, kRouterLock, kRouterYield}) {
      const std::optional<TransactionState> next = StateAfter(state, event);
      if (!next.has_value()) continue;
      EXPECT_TRUE(IsRecorded(state) || !IsRecorded(*next) || event == kBegin) << number;
      EXPECT_TRUE(!KeepsWriteLock(state) || KeepsWriteLock(*next) || event == kRouterYield)
          << number;
      EXPECT_LE(IsOfRouter(state), IsOfRouter(*next)) << number;
    }
  }
}

}  // namespace
}  // namespace sextant::sql
