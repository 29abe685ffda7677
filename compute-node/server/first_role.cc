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
#include "compute-node/failover/failover.h"

namespace sextant::server {
namespace {

constexpr int kRoundsForSlowNodes = 5;  // of a second each

// A node that does not answer may be the writer, which the storage nodes then know.
FirstRole WriterUnlessOpposed(const ComputeFlags& flags, bool have_all_answered) {
  if (flags.failover.is_off) return {RoleKind::kWriter};
  const absl::Duration time =
      have_all_answered ? compute::Failover::Options().after : absl::ZeroDuration();
  return {RoleKind::kWriter, compute::Candidacy{.unopposed_for = time}};
}

// A writer that is slow to answer is asked again, because it may be busy with commits.
FirstRole RoleInRegion(const ComputeFlags& flags, const ComputeNodeAddress& self) {
  const std::vector<std::string> others =
      AddressesOf(flags.first_nodes.ComputeNodesExcept(flags.node));
  if (others.empty()) return {RoleKind::kWriter};
  client::NodeBook book(others);
  bool is_slow = false, have_all_answered = true;
  for (int round = 0; round < kRoundsForSlowNodes && (is_slow || book.has_unasked()); ++round) {
    is_slow = false;
    client::Network().Ask(book.addresses(), [&](const client::NodeReport& report) {
      book.Heard(report);
      is_slow |= report.is_slow;
      have_all_answered &= report.answers;
      return book.Writer().has_value();
    });
    if (book.Writer().has_value()) break;
  }
  const std::optional<std::string> writer = book.Writer();
  // Nodes tell of each other: the one that is found may be an old address of this very node.
  if (!writer || *writer == self.address) return WriterUnlessOpposed(flags, have_all_answered);
  spdlog::info("another node is the writer: starting as a reader{}",
               rpc::Fields("writer", *writer));
  return {RoleKind::kReader};
}

FirstRole RoleAmongRegions(const ComputeFlags& flags) {
  const auto others = AddressesOf(flags.first_nodes.ComputeNodesExcept(flags.node));
  bool have_all_answered = true;
  for (const auto& node : admin::AskEachWhileLate(others, rpc::HasOpenVolume)) {
    have_all_answered &= node.status.ok();
    if (node.status.ok() && rpc::HasOpenVolume(*node.status)) return {RoleKind::kReader};
  }
  for (const auto& node : admin::AskLeaderRoles(AddressesOf(flags.first_nodes.other_regions))) {
    if (node.ok() && node->replaced_by() != 0 && !flags.volume.create) return {RoleKind::kMirror};
    if (node.ok() && rpc::HasOpenVolume(*node)) {
      return {RoleKind::kMirror};  // it finds out whose log is the newest
    }
  }
  return WriterUnlessOpposed(flags, have_all_answered);
}

}  // namespace

FirstRole ChooseFirstRole(RoleKind wanted, const ComputeFlags& flags,
                          const ComputeNodeAddress& self) {
  if (wanted != RoleKind::kWriter || flags.takes_over) return {wanted};
  if (flags.first_nodes.has_other_regions()) return RoleAmongRegions(flags);
  return RoleInRegion(flags, self);
}

}  // namespace sextant::server
