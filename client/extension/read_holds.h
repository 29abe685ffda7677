// ReadHolds: keeps the read points of transactions that last readable.
//
// The cluster keeps the past for a while by itself, so a short transaction costs nothing here. One
// that is older than `hold_after` gets a hold, made by a thread, since its user may read nothing
// for an hour and then go on.
//
// Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>

#include "absl/time/time.h"
#include "client/extension/page_source.h"
#include "common/run/periodic_task.h"

namespace sextant::extension {

class ReadHolds {
 public:
  ReadHolds(PageSource* source, absl::Duration hold_after)
      : source_(*source), hold_after_(hold_after) {}

  void Begin(uint64_t read_point);
  void End(uint64_t read_point);

 private:
  struct Use {
    int transactions = 0;
    Instant since;
    bool was_tried = false;
    std::unique_ptr<client::ReadPoint> hold;
  };

  absl::Duration Step();
  // With the mutex: the read point that needs a hold most; end(): none now.
  std::map<uint64_t, Use>::iterator FindDue();

  PageSource& source_;
  const absl::Duration hold_after_;
  std::mutex mutex_;              // of what follows
  std::map<uint64_t, Use> uses_;  // by read point
  bool is_idle_ = false;          // the thread waits for a transaction
  bool has_task_ = false;
  run::PeriodicTask task_;
};

}  // namespace sextant::extension
