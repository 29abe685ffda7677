// LoadClient: one client of a Load. Internal to load/.
#pragma once

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "common/run/thread.h"
#include "fault/load/load.h"
#include "fault/load/sql_caller.h"
#include "fault/load/statements.h"

namespace sextant::fault {

// Keys of a window are in use until so many operations were done on them.
inline constexpr int kKeysPerWindow = 4;
inline constexpr int64_t kAppendsPerWindow = 200;
inline constexpr int64_t kRegisterOpsPerWindow = 160;

class LoadClient {
 public:
  enum class Duty { kAll, kReadsOnly, kReadsReplicas };

  // `door`: null: it comes in by Load's `open`.
  LoadClient(Load* load, Duty duty, uint64_t seed, const LoadDoor* door = nullptr);
  void Start();
  // True once the thread has ended.
  bool has_ended() const { return has_ended_.load(); }
  void Interrupt() {
    caller_.Interrupt();
    if (aside_.has_value()) aside_->Interrupt();
  }
  void Join() { thread_.join(); }

  LoadRecord& record() { return record_; }

 private:
  void Run();
  void RunOne();
  void RunLists(bool may_write);
  void RunRegister(bool may_write);
  void RunTransfer();
  void RunTotal();
  // Now and then a reader, for what does not write.
  SqlCaller& Choose(bool writes);
  // Whether `caller` is a session with the writer, which needs no token.
  bool AsksWriter(const SqlCaller& caller) const;
  // A whole transaction, by one request or by several.
  SqlAnswer Transact(SqlCaller* caller, const Statements& statements, bool writes);
  SqlAnswer Interactive(SqlCaller* caller, const Statements& statements, bool writes);
  void Note(const SqlCaller& caller, const SqlAnswer& answer, Nanos invoked, bool is_commit);
  void BackOff();

  Load* const load_;
  const Duty duty_;
  Prng prng_;
  SqlCaller caller_;
  std::optional<SqlCaller> aside_;  // of a client that writes, to the readers
  int session_;
  uint64_t seen_lsn_ = 0;
  int histories_ = 1;
  LoadRecord record_;
  std::atomic<bool> has_ended_ = false;
  run::Thread thread_;
};

}  // namespace sextant::fault
