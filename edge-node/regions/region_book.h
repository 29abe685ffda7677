// RegionBook: what the compute nodes of a region say, and what that means to the router. Core.
//
// They are asked in rounds. Thread-safety: none.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "client/node_book.h"
#include "common/base/prng.h"
#include "edge-node/router/router.h"

namespace sextant::edge {

class RegionBook {
 public:
  explicit RegionBook(const std::vector<std::string>& addresses) : book_(addresses) {}

  // One node's answer, or its silence. `latency`: there and back.
  void Heard(client::NodeReport report, absl::Duration latency);
  // The round is over, and this came of it; nullopt: nobody answered.
  std::optional<Measurement> EndRound();

  // The open writer, or a node for reads; nullopt: there is none, by what was heard.
  std::optional<client::NodeReport> Pick(bool needs_writer, Prng* prng,
                                         auth::Target target = auth::Target::kAny) const;
  // It broke off or refused: not picked until it is heard of again.
  void Suspect(const std::string& address) { book_.Suspect(address); }
  bool IsReplaced(const std::string& writer) const {
    return book_.ShouldLeave(writer, client::Preference::kWriter, /*holds_state=*/true);
  }
  // Where to ask in the next round.
  std::vector<std::string> addresses() const { return book_.addresses(); }
  // The addresses of the nodes that have ever answered through `endpoint`; or else just that.
  std::vector<std::string> NodesAt(const std::string& endpoint) const;
  // Of those that were asked, by their address.
  const std::map<std::string, client::NodeReport>& reports() const { return reports_; }

 private:
  bool IsCutOff(const std::string& address) const;

  client::NodeBook book_;
  std::map<std::string, client::NodeReport> reports_;
  std::set<std::string> answered_;    // addresses of nodes
  std::optional<Measurement> round_;  // the one under way
  std::optional<VolumeId> volume_;    // that its nodes showed last
};

}  // namespace sextant::edge
