// Transport: how clients reach compute nodes: over gRPC, or over what a simulator has in its place.
//
// Thread-safe. For client/, and for a compute node that looks for the others.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/node_book.h"
#include "client/sql_stream.h"

namespace sextant::client {

class Transport {
 public:
  virtual ~Transport() = default;

  // A session of the node there, which is waited for so long. UNAVAILABLE, or why the node refused:
  // nothing was executed.
  virtual absl::StatusOr<std::unique_ptr<SqlStream>> Open(const std::string& address,
                                                          absl::Duration patience) = 0;
  // As Open, but a node that is not the writer refuses.
  virtual absl::StatusOr<std::unique_ptr<SqlStream>> OpenAtWriter(const std::string& address,
                                                                  absl::Duration patience) {
    return Open(address, patience);
  }
  // Asks all of them at once who they are. `hear` is told of each, also of one that gives no
  // answer; once it returns true, the others are not waited for.
  virtual void Ask(const std::vector<std::string>& addresses,
                   const std::function<bool(const NodeReport&)>& hear) = 0;
};

Transport& Network();

}  // namespace sextant::client
