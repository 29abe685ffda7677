// Survey: asks the storage nodes what they hold, and the writers who their members are.
//
// Thread-safety: one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "agent/core/fleet_view.h"
#include "common/rpc/status_poller.h"

namespace sextant::fleet {

using UsageQuery = rpc::StatusQuery<v1::UsageRequest, v1::Usage>;
inline constexpr char kUsageMethod[] = "/sextant.v1.StorageService/GetUsage";

// Questions that are under way at once. Their answers are used on the caller's thread.
class Questions {
 public:
  explicit Questions(rpc::StatusPoller* poller) : poller_(*poller) {}

  template <typename Request, typename Response, typename Use>
  void Ask(const std::string& address, const rpc::StatusQuery<Request, Response>& query, Use use) {
    const run::Outcome<absl::StatusOr<Response>> outcome;
    poller_.Start(address, query, [outcome](rpc::Answer<Response> answer) {
      outcome.Set(std::move(answer.status));
    });
    waits_.emplace_back([this, address, outcome, use] {
      absl::StatusOr<Response> answer = outcome.Take();
      if (answer.ok()) return use(*std::move(answer));
      // A server that starts or returns would otherwise be found only after gRPC's back-off.
      if (absl::IsUnavailable(answer.status())) poller_.Forget(address);
    });
  }
  void Finish() const {
    for (const std::function<void()>& wait : waits_) wait();
  }

 private:
  rpc::StatusPoller& poller_;
  std::vector<std::function<void()>> waits_;
};

class Survey {
 public:
  // Forgets all earlier answers.
  void AskAll(const FleetState& state);
  // Asks again only the writers of these volumes.
  void AskLeaders(const FleetState& state, const std::set<uint64_t>& volumes);

  const Observations& observations() const { return observations_; }

 private:
  void AskStorageNodes(const FleetState& state);

  rpc::StatusPoller poller_;
  Observations observations_;
};

}  // namespace sextant::fleet
