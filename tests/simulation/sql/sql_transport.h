// SqlTransport: how an application reaches compute nodes over the simulated network; the client
// library's own interface.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/transport.h"
#include "tests/simulation/sql/sql_turn.h"

namespace sextant::simulation {

class SqlTransport final : public client::Transport {
 public:
  // For threads of the process `self`. Whoever is asked answers within `timeout`, or is gone.
  SqlTransport(Network* network, ProcessId self, SqlEndpoints endpoints, absl::Duration timeout)
      : network_(*network), self_(self), endpoints_(std::move(endpoints)), timeout_(timeout) {}

  absl::StatusOr<std::unique_ptr<client::SqlStream>> Open(const std::string& address,
                                                          absl::Duration patience) override;
  void Ask(const std::vector<std::string>& addresses,
           const std::function<bool(const client::NodeReport&)>& hear) override;
  // Streams that are opened from now on wait so much longer for an answer.
  void AllowMore(absl::Duration more) { more_ = more; }

 private:
  Network& network_;
  const ProcessId self_;
  const SqlEndpoints endpoints_;
  const absl::Duration timeout_;
  absl::Duration more_;
};

}  // namespace sextant::simulation
