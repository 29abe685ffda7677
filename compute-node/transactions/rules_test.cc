// Tests of IdReservations.
#include <gtest/gtest.h>

#include "compute-node/transactions/id_reservations.h"

namespace sextant::sql {
namespace {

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

}  // namespace
}  // namespace sextant::sql
