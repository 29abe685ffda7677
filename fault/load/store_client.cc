// See store_client.h.
#include "fault/load/store_client.h"

#include "client/errors.h"
#include "fault/load/clock.h"

namespace sextant::fault {
namespace {

// Of register `key` in the history: those of SQL are not negative.
int64_t HistoryKey(int64_t key) { return -1 - key; }

}  // namespace

void StoreClient::Run() {
  while (!load_->stop_.load()) {
    if (!RunOne().ok()) run::Pause(absl::Milliseconds(prng_.Between(2, 20)));
  }
  has_ended_.store(true);
}

absl::Status StoreClient::RunOne() { return Do(load_->DrawRegister(/*may_write=*/true, &prng_)); }

absl::Status StoreClient::Do(RegisterOp op) {
  const int64_t key = op.key;
  op.key = HistoryKey(key);
  op.invoked = MonotonicNow();
  absl::Status status;
  if (op.is_write) {
    status = store_->Write(key, op.value);
  } else {
    const absl::StatusOr<int64_t> value = store_->Read(key);
    status = value.status();
    op.value = value.value_or(kUnwritten);
  }
  const Nanos now = MonotonicNow();
  if (status.ok()) op.completed = now;
  const Outcome outcome = status.ok()                        ? Outcome::kCommitted
                          : client::IsOutcomeUnknown(status) ? Outcome::kUnknown
                                                             : Outcome::kAborted;
  load_->Add({now, now - op.invoked, op.is_write, outcome});
  // What is known to have had no effect is held against it if it shows.
  if (status.ok() || (op.is_write && outcome == Outcome::kUnknown)) {
    record_.registers.push_back(op);
  }
  return status;
}

absl::Status StoreClient::ReadAll(int64_t first, int64_t end, Instant deadline) {
  for (int64_t key = first; key < end; ++key) {
    absl::Status status = Do({.key = key});
    while (!status.ok()) {
      if (run::Now() >= deadline) return status;
      run::Pause(absl::Milliseconds(20));
      status = Do({.key = key});
    }
  }
  return absl::OkStatus();
}

}  // namespace sextant::fault
