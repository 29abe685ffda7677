// Repeats a browser's request at the HTTP port of a compute node.
#pragma once

#include <atomic>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "frontend/http/http_server.h"

namespace sextant::edge {

struct NodeReply {
  int status = 0;
  frontend::HttpHeaders headers;  // those that describe or protect the body
  std::string body;
};

// The node sees the browser's Host, Origin and login, so it applies its own rules. In a cluster
// with TLS the node must show a certificate of the cluster. Blocks until the reply has come,
// `timeout` has passed or `is_cancelled` is set. UNAVAILABLE: the cause, without the address.
absl::StatusOr<NodeReply> RequestAtNode(const std::string& address,
                                        const frontend::HttpRequest& request,
                                        absl::Duration timeout,
                                        const std::atomic<bool>& is_cancelled);

}  // namespace sextant::edge
