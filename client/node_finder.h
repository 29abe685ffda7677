// NodeFinder: whom a session asks which node to talk to: a cluster's Directory, or whoever routes
// requests between clusters. Internal to client/ and edge-node/.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "client/options.h"
#include "client/transport.h"
#include "common/base/instant.h"

namespace sextant::client {

class NodeFinder {
 public:
  virtual ~NodeFinder() = default;

  virtual Transport& transport() = 0;
  // A node for `preference`, by what is known. UNAVAILABLE, with what nodes say: none by `deadline`
  // (one round of questions is always waited for), or none yet and *is_cancelled; then nobody need
  // ask again.
  virtual absl::StatusOr<std::string> Find(Preference preference, Instant deadline,
                                           const std::function<bool()>& is_cancelled) = 0;
  // A session of such a node, if there is one that nothing has to be waited for; null: Find does
  // it.
  virtual std::unique_ptr<SqlStream> TakeNow(Preference) { return nullptr; }
  // Whether a session reads at the writer. The address is empty if it is connected to none.
  virtual bool PrefersToReadAt(const std::string& /*writer*/) const { return false; }
  // A read runs at this writer, whatever Find says, because its transaction or settings are there.
  virtual void NoteReadAt(const std::string& /*writer*/) {}
  // It refused, or broke off.
  virtual void Suspect(const std::string& address) = 0;
  // A request to it timed out or has an unknown outcome, so another node may have replaced it.
  virtual void Doubt(const std::string& /*address*/) {}
  // As NodeBook::ShouldLeave. It may poll the nodes first.
  virtual bool ShouldLeave(const std::string&, Preference, bool /*holds_state*/) { return false; }
  // Whether a writer that owes an answer has a successor. It may poll the nodes first.
  virtual bool IsReplaced(const std::string& /*writer*/) { return false; }
  // A node that does not write says who does.
  virtual void Hint(const std::string& node, const std::string& address) = 0;
  // Whether a promotion of another region has left this node behind since it was found.
  virtual bool IsOutdated(const std::string&) { return false; }
};

}  // namespace sextant::client
