// The alert rules that explain why commits or reads do not succeed, evaluated without Prometheus.
// Core.
//
// liveness_test.cc compares each with deploy/prometheus/alerts.yml.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"

namespace sextant::fault {

// What an operator can see of one database in one region, or of an edge.
struct OperatorView {
  std::string job;
  std::string status;  // as `sextant cluster status` prints it
  // The text of /metrics; none if the node does not answer.
  std::vector<std::optional<std::string>> compute_metrics, other_metrics;
};

struct OutageAlert {
  std::string name;
  std::string expression;
  absl::Duration pending_for;          // how long the expression must hold until the alert fires
  bool (*holds)(const OperatorView&);  // the expression
  std::vector<std::string> causes;     // the words with which the status names the same

  bool IsNamedIn(const std::string& status) const;
};

const std::vector<OutageAlert>& OutageAlerts();

}  // namespace sextant::fault
