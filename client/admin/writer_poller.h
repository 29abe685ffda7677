// WriterPoller polls the status of a database's writer, and follows it to new addresses.
//
// Thread-safety: one thread polls, and any may call endpoints().
#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "common/rpc/status_poller.h"

namespace sextant::admin {

class WriterPoller {
 public:
  struct Result {
    std::optional<v1::ComputeStatus> writer;  // if one is open
    bool is_late = false;                     // A node that timed out may only be busy.
  };

  // `endpoints` are compute nodes, or addresses of the database at its agents.
  explicit WriterPoller(const std::vector<std::string>& endpoints);

  Result Poll(const rpc::ComputeQuery& query);
  // The compute nodes. The list grows when a node that it lacks becomes the writer.
  std::vector<std::string> endpoints() const;

 private:
  void Add(const std::vector<std::string>& addresses);

  const std::vector<std::string> database_addresses_;
  rpc::StatusPoller poller_;
  bool can_commit_ = true;    // as of the last poll
  mutable std::mutex mutex_;  // of what follows
  std::vector<std::string> endpoints_;
};

}  // namespace sextant::admin
