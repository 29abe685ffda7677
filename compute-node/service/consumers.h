// Consumers: who follows the row changes at this node, for the status and the metrics.
//
// Thread-safety: all methods from any thread. It outlives its entries.
#pragma once

#include <algorithm>
#include <cstdint>
#include <list>
#include <mutex>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "common/base/printable.h"
#include "common/log/lsn.h"
#include "common/run/clock.h"
#include "sextant/v1/compute.pb.h"

namespace sextant::server {

class Consumers {
  struct Row {
    v1::ChangeConsumer status;
    std::optional<absl::Time> unsent_since;
  };

 public:
  // Lists a consumer until it is destroyed.
  class Entry {
   public:
    Entry(Consumers* all, const char* protocol, std::string_view name, const std::string& user,
          const std::string& address)
        : all_(*all) {
      constexpr size_t kMaxNameBytes = 64;
      std::lock_guard lock(all_.mutex_);
      row_ = all_.rows_.emplace(all_.rows_.end());
      row_->status.set_protocol(protocol);
      row_->status.set_name(Printable(name.substr(0, kMaxNameBytes)));
      row_->status.set_user(user);
      row_->status.set_address(address);
    }
    ~Entry() {
      std::lock_guard lock(all_.mutex_);
      all_.rows_.erase(row_);
    }
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

    // `unsent_since`: the time of the oldest commit that is not sent yet.
    void Update(Lsn sent, std::optional<absl::Time> unsent_since, uint64_t sent_bytes,
                uint64_t misfits = 0) {
      std::lock_guard lock(all_.mutex_);
      row_->unsent_since = unsent_since;
      row_->status.set_lsn(sent.value());
      row_->status.set_sent_bytes(sent_bytes);
      row_->status.set_misfits(misfits);
    }

   private:
    Consumers& all_;
    std::list<Row>::iterator row_;
  };

  std::vector<v1::ChangeConsumer> List() const {
    const absl::Time now = run::WallTime();
    std::vector<v1::ChangeConsumer> list;
    std::lock_guard lock(mutex_);
    for (const Row& row : rows_) {
      const double lag_ms = absl::ToDoubleMilliseconds(now - row.unsent_since.value_or(now));
      list.emplace_back(row.status).set_lag_ms(std::max(lag_ms, 0.0));
    }
    return list;
  }

 private:
  mutable std::mutex mutex_;
  std::list<Row> rows_;
};

}  // namespace sextant::server
