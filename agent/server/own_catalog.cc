// See own_catalog.h.
#include "agent/server/own_catalog.h"

#include <algorithm>
#include <vector>

#include "agent/core/reports.h"
#include "client/admin/compute_client.h"
#include "common/base/database.h"
#include "common/base/node_address.h"
#include "common/base/status.h"

namespace sextant::fleet {
namespace {

constexpr absl::Duration kControlPatience = absl::Seconds(2);

}  // namespace

bool OwnCatalog::Find(const FleetState& state) {
  const DatabaseRecord* const own = FindDatabase(state.catalog(), kCatalogDatabase);
  const std::vector<PlacedServer> nodes =
      own == nullptr ? std::vector<PlacedServer>() : ComputeNodesOf(*own, state.machines());
  const auto writer = std::ranges::find_if(nodes, [&state](const PlacedServer& node) {
    return node.machine->name() == state.sender() && node.is_open();
  });
  if (writer == nodes.end()) {
    store_ = nullptr;
  } else if (store_ == nullptr || writer_pid_ != writer->server->pid()) {
    writer_pid_ = writer->server->pid();
    store_ = std::make_unique<CatalogStore>(
        state.stamp(), std::vector{writer->server->listen()},
        client::SessionOptions{.preference = client::Preference::kOnly,
                               .connect_patience = kControlPatience,
                               .patience = kControlPatience});
  }
  return store_ != nullptr;
}

absl::Status OwnCatalog::Commit(const CatalogChange& change, FleetState* state) {
  ASSIGN_OR_RETURN(*state->mutable_catalog(), store_->Update(change));
  *state->mutable_stamp() = state->catalog().stamp();
  exchanger_.Learn(state->catalog());
  return absl::OkStatus();
}

absl::Status PromoteNode(const ServerReport& node) {
  return admin::Promote(AtNode(node.name(), node.listen()), /*is_forced=*/false, kControlPatience)
      .status();
}

}  // namespace sextant::fleet
