// See first_role.h.
#include "compute-node/server/first_role.h"

#include <spdlog/spdlog.h>

#include <optional>
#include <string>
#include <vector>

#include "client/admin/discovery.h"
#include "client/admin/status_client.h"
#include "client/node_book.h"
#include "client/transport.h"
#include "common/rpc/logging.h"
#include "common/rpc/status_wire.h"

namespace sextant::server {
namespace {

constexpr int kRoundsForSlowNodes = 5;  // of a second each

// A writer that is slow to answer is asked again, because it may be busy with commits.
bool HasWriterElsewhere(const ComputeFlags& flags, const ComputeNodeAddress& self) {
  const std::vector<std::string> others =
      AddressesOf(flags.first_nodes.ComputeNodesExcept(flags.node));
  if (others.empty()) return false;
  client::NodeBook book(others);
  bool is_slow = false;
  for (int round = 0; round < kRoundsForSlowNodes && (is_slow || book.has_unasked()); ++round) {
    is_slow = false;
    client::Network().Ask(book.addresses(), [&](const client::NodeReport& report) {
      book.Heard(report);
      is_slow |= report.is_slow;
      return book.Writer().has_value();
    });
    if (book.Writer().has_value()) break;
  }
  const std::optional<std::string> writer = book.Writer();
  // Nodes tell of each other: the one that is found may be an old address of this very node.
  if (!writer || *writer == self.address) return false;
  spdlog::info("another node is the writer: starting as a reader{}",
               rpc::Fields("writer", *writer));
  return true;
}

RoleKind RoleAmongRegions(const ComputeFlags& flags) {
  const auto others = AddressesOf(flags.first_nodes.ComputeNodesExcept(flags.node));
  for (const auto& node : admin::AskEachWhileLate(others, rpc::HasOpenVolume)) {
    if (node.status.ok() && rpc::HasOpenVolume(*node.status)) return RoleKind::kReader;
  }
  for (const auto& node : admin::AskLeaderRoles(AddressesOf(flags.first_nodes.other_regions))) {
    if (node.ok() && node->replaced_by() != 0 && !flags.volume.create) return RoleKind::kMirror;
    if (node.ok() && rpc::HasOpenVolume(*node)) {
      return RoleKind::kMirror;  // it finds out whose log is the newest
    }
  }
  return RoleKind::kWriter;
}

}  // namespace

RoleKind ChooseFirstRole(RoleKind wanted, const ComputeFlags& flags,
                         const ComputeNodeAddress& self) {
  if (wanted != RoleKind::kWriter || flags.takes_over) return wanted;
  if (flags.first_nodes.has_other_regions()) return RoleAmongRegions(flags);
  return HasWriterElsewhere(flags, self) ? RoleKind::kReader : RoleKind::kWriter;
}

}  // namespace sextant::server
