// See checker.h.
#include "tests/simulation/fleet/checker.h"

#include <algorithm>

#include "agent/core/reports.h"
#include "common/base/database.h"
#include "common/base/text.h"

namespace sextant::fleet::model {

void Checker::Fail(const std::string& what) {
  if (violation_.empty())
    violation_ = Text("after ", loop_.now().nanos() / 1'000'000, " ms, ", what);
  loop_.Stop();
}

void Checker::PlanAccepted(const Catalog& plan, uint64_t folder) {
  accepted_.emplace(folder, plan.stamp().volume());
}

void Checker::CatalogFounded(const Catalog& plan) {
  const CatalogStamp& stamp = plan.stamp();
  for (const std::string& name : plan.acceptors()) {
    const uint64_t folder = FindMachine(plan, name)->id();
    if (!accepted_.contains({folder, stamp.volume()})) {
      Fail(Text("A1: a catalog is founded that ", name, " has not accepted"));
    }
    const auto first = founded_by_.try_emplace({folder, stamp.generation()}, stamp.volume()).first;
    if (first->second != stamp.volume()) {
      Fail(Text("A1: ", name, " has founded two catalogs of generation ", stamp.generation()));
    }
  }
}

void Checker::Committed(const Catalog& catalog) {
  for (const DatabaseRecord& database : catalog.databases()) {
    if (database.state() != DatabaseRecord::DROPPING) continue;
    const VolumeId volume(database.volume());
    const bool is_former_catalog = database.name().starts_with(kCatalogDatabase) &&
                                   database.volume() != catalog.stamp().volume();
    if (!is_former_catalog && !may_be_dropped_.contains(volume)) {
      Fail(Text("A3: nobody has asked to drop ", database.name()));
    }
    dropping_.insert(volume);
  }
}

void Checker::SegmentFounded(const std::string& node,
                             const protocol::CreateSegmentRequest& request) {
  const VolumeId volume = request.descriptor.volume;
  const auto opened = opened_at_.find(volume);
  if (opened != opened_at_.end() && opened->second < made_at_.at(request.directory)) {
    Fail(Text("A2: the used volume ", FormatVolumeId(volume), " is founded again on ", node));
  }
  auto& segments = founded_segments_[volume];
  segments.emplace(node, request.pg);
  if (segments.size() == quorum::kMembers * request.descriptor.geometry.pg_count) {
    complete_.insert(volume);
  }
}

void Checker::Deleted(VolumeId volume) {
  if (dropping_.contains(volume)) return;
  Fail(Text("A3: volume ", FormatVolumeId(volume), " is deleted without a record that says so"));
}

void Checker::Adopted(const std::vector<protocol::SegmentStatus>& segments, const Catalog& catalog,
                      const std::vector<DatabaseRecord>& records) {
  for (const protocol::SegmentStatus& segment : segments) {
    const uint64_t volume = segment.segment.volume.value();
    if (std::ranges::count(catalog.databases(), volume, &DatabaseRecord::volume) +
            std::ranges::count(records, volume, &DatabaseRecord::volume) ==
        1) {
      continue;
    }
    Fail(Text("A7: adoption has not one record of ", FormatVolumeId(segment.segment.volume)));
  }
  // The operator has named them, so their nodes may try to open what there is.
  for (const DatabaseRecord& record : records) complete_.emplace(record.volume());
}

void Checker::NodeStarted(const NodeKey& node) {
  if (complete_.contains(node.first)) return;
  Fail(Text("A4: ", node.second, " starts on a volume that is not completely created"));
}

void Checker::Supervised(uint64_t folder, const FleetState& state, const std::set<NodeKey>& nodes) {
  AgentHistory& agent = agents_.at(folder);
  const CatalogStamp& stamp = state.stamp();
  if (agent.stamp.version() > 0) {
    if (stamp.cluster() != agent.stamp.cluster() || IsNewer(agent.stamp, stamp)) {
      Fail(Text("A8: ", state.sender(), " has gone to an older catalog or to another cluster"));
    }
    if (!IsNewer(stamp, agent.stamp) && !std::ranges::includes(nodes, agent.nodes)) {
      Fail(Text("A5: ", state.sender(), " lacks a compute node, and its catalog has not changed"));
    }
  }
  agent.stamp = stamp;
  agent.nodes = nodes;
  for (const MachineReport& machine : state.machines()) {
    const auto other = agents_.find(machine.id());
    if (other == agents_.end()) return Fail(Text("A8: ", state.sender(), " knows a stranger"));
    // The margin is for messages that were long on their way.
    const bool is_gone = loop_.now() - other->second.published_at >= kDeadAfter;
    if (machine.id() != folder && IsLive(machine) && is_gone) {
      Fail(Text("A6: ", state.sender(), " reports the silent ", machine.name(), " as live"));
    }
  }
}

}  // namespace sextant::fleet::model
