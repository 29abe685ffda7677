// The states of a session's transaction, and the events that lead from one to another. Core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

namespace sextant::sql {

// A record lists the transaction's statements for a replay. The end of a transaction leads from
// every state to kPlain.
enum class TransactionState : uint8_t {
  kPlain,       // The transaction has no record, and holds the write lock while SQLite writes.
  kDeferred,    // The record has the reads. The first write takes the write lock.
  kConcurrent,  // The record has the reads and the writes. The commit takes the write lock.
  kPinned,      // A locking query of a deferred transaction has taken the write lock.
  kExclusive,   // The transaction has no record, and keeps the write lock until it ends.
  // A router takes the write locks of shards in order, and yields them to keep that order.
  kRouterLocked,     // The transaction keeps the write lock, and has a record so that it can yield.
  kRouterYielded,    // Only the record and the row locks are left.
  kRouterExclusive,  // The transaction keeps the write lock, and cannot yield.
};

enum class TransactionEvent : uint8_t {
  kBegin,
  kBecomeConcurrent,
  kPin,         // A locking query has taken the write lock.
  kEscalate,    // The transaction has taken the write lock and caught up for the last time.
  kDropRecord,  // The transaction will not catch up again.
  kRouterLock,
  kRouterYield,
};

// Returns nullopt if the event cannot happen in this state.
constexpr std::optional<TransactionState> StateAfter(TransactionState state,
                                                     TransactionEvent event) {
  using enum TransactionState;
  constexpr std::nullopt_t kNo = std::nullopt;
  constexpr auto kExcl = kExclusive, kRLocked = kRouterLocked, kRYielded = kRouterYielded,
                 kRExcl = kRouterExclusive;
  // clang-format off
  constexpr std::optional<TransactionState> kNext[][7] = {
      // begin    concurrent   pin       escalate drop    lock      yield
      {kDeferred, kNo,         kExcl,    kNo,     kNo,    kRExcl,   kNo},        // kPlain
      {kNo,       kConcurrent, kPinned,  kExcl,   kPlain, kRLocked, kRYielded},  // kDeferred
      {kNo,       kNo,         kNo,      kExcl,   kNo,    kRLocked, kRYielded},  // kConcurrent
      {kNo,       kNo,         kPinned,  kExcl,   kExcl,  kRLocked, kRYielded},  // kPinned
      {kNo,       kNo,         kExcl,    kNo,     kNo,    kRExcl,   kNo},        // kExclusive
      {kNo,       kNo,         kRLocked, kRExcl,  kRExcl, kRLocked, kRYielded},  // kRouterLocked
      {kNo,       kNo,         kRLocked, kRExcl,  kRExcl, kRLocked, kRYielded},  // kRouterYielded
      {kNo,       kNo,         kRExcl,   kNo,     kNo,    kRExcl,   kNo}};       // kRouterExclusive
  // clang-format on
  return kNext[static_cast<size_t>(state)][static_cast<size_t>(event)];
}

constexpr bool IsRecorded(TransactionState state) {
  using enum TransactionState;
  return state != kPlain && state != kExclusive && state != kRouterExclusive;
}

// Whether the transaction keeps the write lock even before it writes.
constexpr bool KeepsWriteLock(TransactionState state) {
  using enum TransactionState;
  return state != kPlain && state != kDeferred && state != kConcurrent && state != kRouterYielded;
}

// Whether a router has taken the write lock for the transaction, which may then span shards.
constexpr bool IsOfRouter(TransactionState state) {
  return state >= TransactionState::kRouterLocked;
}

}  // namespace sextant::sql
