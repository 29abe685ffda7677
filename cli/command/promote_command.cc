// `sextant promote NODE`: makes a compute node lead, and waits until it does.
#include <iostream>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/context.h"
#include "cli/operations/cluster/warm_cache.h"
#include "client/admin/compute_client.h"
#include "client/admin/status_client.h"
#include "client/volume.h"
#include "common/base/node_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"
#include "common/rpc/status_wire.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kPatienceWithOldWriters = absl::Seconds(5);

struct PromoteFlags {
  std::string node;
  bool force = false;
  bool no_wait = false;
  int timeout_ms = 60'000;
};

// A courtesy: an old writer that lives and idles would learn of its successor by the next commit of
// a client, and could not say what became of that. It shows its newest page only once it has proven
// to be the writer, and finds out by it.
void TellOldWriters(const GlobalOptions& options, const std::string& promoted) {
  const auto nodes = AskAllComputeNodes(options, admin::AnySuffices);
  if (!nodes.ok()) return;
  for (const ComputeNodeAnswer& node : *nodes) {
    if (!node.status.ok() || rpc::RoleOf(*node.status) != RoleKind::kWriter ||
        node.status->node() == promoted)
      continue;
    client::Volume({node.address},
                   {.preference = client::Preference::kOnly, .patience = kPatienceWithOldWriters})
        .ReadPage(0)
        .IgnoreError();
  }
}

struct Candidate {
  std::string name, address;
};

// Of those that do not lead, the one that shows most.
absl::StatusOr<Candidate> TheBest(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(std::vector<ComputeNodeAnswer> nodes,
                   AskAllComputeNodes(options, admin::IsPromotable));
  std::vector<absl::StatusOr<v1::ComputeStatus>> answers;
  for (ComputeNodeAnswer& node : nodes) answers.push_back(std::move(node.status));
  const std::optional<size_t> best = admin::MostAdvanced(answers);
  if (!best.has_value()) {
    return absl::UnavailableError("no reader or replica answers: there is none to promote");
  }
  const std::string& name = answers[*best]->node();
  return Candidate{name, AtNode(name, nodes[*best].address)};
}

absl::StatusOr<Candidate> Choose(const GlobalOptions& options, const std::string& node) {
  if (node.empty()) return TheBest(options);
  ASSIGN_OR_RETURN(std::string address, AddressOfNode(options, node));
  return Candidate{node, std::move(address)};
}

absl::Status RunPromote(const GlobalOptions& options, const PromoteFlags& flags) {
  ASSIGN_OR_RETURN(const Candidate candidate, Choose(options, flags.node));
  const std::string &name = candidate.name, &address = candidate.address;
  const absl::Time deadline = absl::Now() + absl::Milliseconds(flags.timeout_ms);
  const absl::StatusOr<v1::ComputeStatus> before = admin::AskEachWhileLate({address})[0].status;
  if (!flags.no_wait && before.ok() && before->reader().is_warming())
    AwaitWarmCache(address, absl::Milliseconds(flags.timeout_ms) / 2);
  const absl::Time begin = absl::Now();
  ASSIGN_OR_RETURN(v1::PromoteResponse answer,
                   admin::Promote(address, flags.force, admin::kControlTimeout));
  if (!answer.warning().empty()) std::cerr << "sextant: warning: " << answer.warning() << "\n";
  if (!flags.no_wait) {
    // A reader of a following region becomes its mirror.
    std::set<std::string> roles = {answer.role()};
    if (before.ok() && rpc::RoleOf(*before) == RoleKind::kReader)
      roles.insert(NameOf(RoleKind::kMirror));
    ASSIGN_OR_RETURN(*answer.mutable_role(), admin::WaitUntilOpenAs(address, roles, deadline));
  }
  const double ms = absl::ToDoubleMilliseconds(absl::Now() - begin);
  if (!flags.no_wait) TellOldWriters(options, name);
  return PrintResult(options,
                     {{"node", name},
                      {"address", WithoutNode(address)},
                      {"role", answer.role()},
                      {"warning", answer.warning()},
                      {"over", !flags.no_wait},
                      {"ms", ms}},
                     Text(name, flags.no_wait ? " becomes the " : " is the ", answer.role(),
                          ", at ", WithoutNode(address),
                          flags.no_wait ? "" : absl::StrFormat(", after %.0f ms", ms), "\n"));
}

}  // namespace

void AddPromoteCommand(args::Command* app, Cli* cli) {
  static PromoteFlags flags;  // lives as long as the callback that reads it
  args::Command* const verb = AddVerb(
      app, cli, "promote",
      "Promotes a compute node: a reader becomes the writer, and the old writer is fenced; or a "
      "binlog replica becomes the source. In a following region a reader becomes the mirror.",
      Target::kDatabase, RunPromote, &flags);
  verb->add_option("node", flags.node,
                   "Name of the compute node to promote [the most up-to-date follower].");
  verb->add_flag("--force", flags.force,
                 "Promotes a binlog replica even if replication is asynchronous, too few other "
                 "replicas answer or one of them is further "
                 "ahead. Acknowledged transactions may be lost; the command prints which.");
  verb->add_flag("--no-wait", flags.no_wait,
                 "Waits neither for a warm cache nor for the node to serve.");
  rpc::AddNumber(verb, "--timeout-ms", &flags.timeout_ms, "Time limit.", rpc::kAboveZero);
}

}  // namespace sextant::cli
