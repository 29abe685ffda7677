// See sql_transport.h.
#include "tests/simulation/sql/sql_transport.h"

#include <algorithm>
#include <optional>

#include "common/run/outcome.h"
#include "tests/simulation/engine/life.h"
#include "tests/simulation/sql/sql_line.h"

namespace sextant::simulation {

using client::NodeReport;

absl::StatusOr<std::unique_ptr<client::SqlStream>> SqlTransport::Open(const std::string& address,
                                                                      absl::Duration patience) {
  return SqlLine::Open(&network_, self_, address, endpoints_.at(address),
                       std::min(patience, timeout_) + timeout_ + more_);
}

void SqlTransport::Ask(const std::vector<std::string>& addresses,
                       const std::function<bool(const NodeReport&)>& hear) {
  std::vector<run::Outcome<absl::StatusOr<NodeReport>>> answers(addresses.size());
  for (size_t i = 0; i < addresses.size() && !Life::IsOver(); ++i) {
    const SqlEndpoint& endpoint = endpoints_.at(addresses[i]);
    network_.Call<NodeReport>(
        self_, endpoint.process, timeout_,
        [describe = endpoint.describe](const auto& answer) { answer(describe()); },
        [answer = answers[i]](absl::StatusOr<NodeReport> report) {
          answer.Set(std::move(report));
        });
  }
  for (size_t i = 0; i < addresses.size(); ++i) {
    // A call ends by its time-out; but not where this process has died.
    const auto answer = answers[i].TakeUntil(run::Now() + 2 * timeout_);
    NodeReport report;
    if (answer.has_value() && answer->ok()) report = **answer;
    report.address = addresses[i];
    if (hear(report)) return;
  }
}

}  // namespace sextant::simulation
