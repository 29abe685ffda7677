// The states of a session's transaction, and the events that lead from one to another. Core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

namespace sextant::sql {

// The end of a transaction leads from every state to kPlain.
enum class TransactionState : uint8_t {
  kPlain,       // It has no record, and holds the write lock while SQLite writes.
  kDeferred,    // It records its reads, and takes the write lock at its first write.
  kConcurrent,  // It records its reads and writes, and takes the write lock to commit.
  kPinned,      // It is deferred, and a locking query has taken the write lock.
  kExclusive,   // It has no record, and keeps the write lock until it ends.
  // A router takes the write locks of shards in order, and yields them to keep that order.
  kRouterLocked,     // It keeps the write lock, and has a record so that it can yield.
  kRouterYielded,    // Only its record and its row locks are left.
  kRouterExclusive,  // It keeps the write lock, and cannot yield.
};

enum class TransactionEvent : uint8_t {
  kBegin,
  kBecomeConcurrent,
  kPin,         // A locking query has taken the write lock.
  kEscalate,    // It has taken the write lock and caught up for the last time.
  kDropRecord,  // It will not catch up again.
  kRouterLock,
  kRouterYield,
};

// nullopt: the event cannot happen in this state.
constexpr std::optional<TransactionState> StateAfter(TransactionState state,
                                                     TransactionEvent event) {
  using enum TransactionState;
  constexpr std::nullopt_t kNo = std::nullopt;
  constexpr auto kOwn = kExclusive, kHeld = kRouterLocked, kKept = kRouterExclusive;
  // clang-format off
  constexpr std::optional<TransactionState> kNext[][7] = {
      // begin    concurrent   pin      escalate  drop    lock   yield
      {kDeferred, kNo,         kOwn,    kNo,      kNo,    kKept, kNo},             // kPlain
      {kNo,       kConcurrent, kPinned, kOwn,     kPlain, kHeld, kRouterYielded},  // kDeferred
      {kNo,       kNo,         kNo,     kOwn,     kNo,    kHeld, kRouterYielded},  // kConcurrent
      {kNo,       kNo,         kPinned, kOwn,     kOwn,   kHeld, kRouterYielded},  // kPinned
      {kNo,       kNo,         kOwn,    kNo,      kNo,    kKept, kNo},             // kExclusive
      {kNo,       kNo,         kHeld,   kKept,    kKept,  kHeld, kRouterYielded},  // kRouterLocked
      {kNo,       kNo,         kHeld,   kKept,    kKept,  kHeld, kRouterYielded},  // kRouterYielded
      {kNo,       kNo,         kKept,   kNo,      kNo,    kKept, kNo}};            // kRouterExclusive
  // clang-format on
  return kNext[static_cast<size_t>(state)][static_cast<size_t>(event)];
}

constexpr bool IsRecorded(TransactionState state) {
  using enum TransactionState;
  return state != kPlain && state != kExclusive && state != kRouterExclusive;
}

// Whether it keeps the write lock even before it writes.
constexpr bool KeepsWriteLock(TransactionState state) {
  using enum TransactionState;
  return state != kPlain && state != kDeferred && state != kConcurrent && state != kRouterYielded;
}

// Whether a router has taken the write lock for it, so that it may span shards.
constexpr bool IsOfRouter(TransactionState state) {
  return state >= TransactionState::kRouterLocked;
}

}  // namespace sextant::sql
