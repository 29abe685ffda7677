// See survey.h.
#include "agent/client/survey.h"

#include <utility>
#include <vector>

#include "client/admin/status_client.h"
#include "common/rpc/status_wire.h"

namespace sextant::fleet {
namespace {

// A node that is late counts as silent, and a dead one delays each round by this much.
constexpr absl::Duration kSurveyTimeout = absl::Seconds(2);

}  // namespace

void Survey::AskAll(const FleetState& state) {
  AskStorageNodes(state);
  observations_.leaders.clear();
  std::set<uint64_t> volumes;
  for (const DatabaseRecord& database : state.catalog().databases()) {
    volumes.insert(database.volume());
  }
  AskLeaders(state, volumes);
}

// A node whose agent is dead is asked too, because servers outlive their agent. If it did not
// answer last time, it gets little time, so that it does not hold up its own repair.
void Survey::AskStorageNodes(const FleetState& state) {
  const auto earlier = std::exchange(observations_.usage, {});
  Questions questions(&poller_);
  for (const PlacedServer& node : StorageNodesOf(state.catalog(), state.machines())) {
    const std::string& name = node.server->name();
    const bool is_expected = node.is_serving() || earlier.contains(name);
    UsageQuery query{.method = kUsageMethod, .timeout = kSurveyTimeout / (is_expected ? 1 : 8)};
    query.request.set_lists_segments(true);
    questions.Ask(node.server->listen(), query, [this, name](v1::Usage usage) {
      if (usage.node() == name) observations_.usage[name] = std::move(usage);
    });
  }
  questions.Finish();
}

void Survey::AskLeaders(const FleetState& state, const std::set<uint64_t>& volumes) {
  std::vector<const DatabaseRecord*> databases;
  std::vector<std::string> addresses;
  for (const DatabaseRecord& database : state.catalog().databases()) {
    if (!volumes.contains(database.volume())) continue;
    observations_.leaders.erase(database.volume());
    for (const PlacedServer& node : WritersOf(database, state.machines())) {
      databases.push_back(&database);
      addresses.push_back(node.server->listen());
    }
  }
  std::vector<admin::ComputeNodeAnswer> answers = admin::AskEach(
      addresses, {.method = rpc::kComputeStatusMethod, .timeout = kSurveyTimeout}, &poller_);
  for (size_t i = 0; i < answers.size(); ++i) {
    absl::StatusOr<v1::ComputeStatus>& status = answers[i].status;
    if (absl::IsUnavailable(status.status())) poller_.Forget(addresses[i]);
    if (!status.ok() || !rpc::HasOpenVolume(*status)) continue;
    if (status->volume() != databases[i]->volume()) continue;
    Observations::Leader& leader = observations_.leaders[status->volume()];
    if (status->epoch() >= leader.status.epoch()) leader = {addresses[i], *std::move(status)};
  }
}

}  // namespace sextant::fleet
