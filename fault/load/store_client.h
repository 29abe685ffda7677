// StoreClient: one client of a Load that reads and writes single registers somewhere else than in
// SQL tables. What it was told joins the history of registers, under keys of its own.
#pragma once

#include <atomic>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/run/thread.h"
#include "fault/load/load.h"

namespace sextant::fault {

// A register that is unwritten, or deleted, is kUnwritten. Errors tell their outcome by
// client/errors.h. For one thread.
class RegisterStore {
 public:
  virtual ~RegisterStore() = default;
  virtual absl::Status Write(int64_t key, int64_t value) = 0;
  virtual absl::StatusOr<int64_t> Read(int64_t key) = 0;
};

class StoreClient {
 public:
  StoreClient(Load* load, std::shared_ptr<RegisterStore> store, uint64_t seed)
      : load_(load), store_(std::move(store)), prng_(seed) {}

  void Start() {
    thread_ = run::Thread("store-client", [this] { Run(); });
  }
  bool has_ended() const { return has_ended_.load(); }
  void Join() { thread_.join(); }

  // After that. Reads the registers from `first` up to `end` into the record, each until it is
  // answered or the time is over.
  absl::Status ReadAll(int64_t first, int64_t end, Instant deadline);
  LoadRecord& record() { return record_; }

 private:
  void Run();
  // Draws a register and does something with it.
  absl::Status RunOne();
  absl::Status Do(RegisterOp op);

  Load* const load_;
  const std::shared_ptr<RegisterStore> store_;
  Prng prng_;
  LoadRecord record_;
  std::atomic<bool> has_ended_ = false;
  run::Thread thread_;
};

}  // namespace sextant::fault
