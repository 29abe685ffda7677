// Links: the connections between servers, through a Relay that can stall, delay or cut them.
//
// A server is named by its address. A link is made at its first use, so servers may come and go.
//
// Thread-safety: PortOf and Set from any thread.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "common/run/periodic_task.h"
#include "local-cluster/relay.h"

namespace sextant::fault {

class Links {
 public:
  // With `by_host`, all servers of one host share their links, as those of a machine do.
  Links(std::unique_ptr<Relay> relay, bool by_host) : relay_(std::move(relay)), by_host_(by_host) {}
  ~Links();

  // The port of 127.0.0.1 at which `from` reaches `to`, or 0 if they need no link.
  absl::StatusOr<int> PortOf(const std::string& from, const std::string& to);
  // Applies to the connections that either side makes. `fault.there` leads from `one` to `other`.
  absl::Status Set(const std::string& one, const std::string& other, const LinkFault& fault);

  // Gives those ports to the preloaded library, for servers that find their peers themselves.
  // Returns the NAME=VALUE that makes the library redirect their connections.
  absl::StatusOr<std::string> ServeRedirects();

 private:
  using Pair = std::pair<std::string, std::string>;
  std::string EndOf(const std::string& address) const;
  void AnswerRedirect(int caller);

  const std::unique_ptr<Relay> relay_;
  const bool by_host_;
  std::mutex mutex_;                  // of the two maps
  std::map<Pair, int> ports_;         // by the end that connects and the address that it means
  std::map<Pair, LinkFault> faults_;  // by the end that connects and the end that listens
  int listener_ = -1;
  run::PeriodicTask redirects_;
};

}  // namespace sextant::fault
