// WriterVolume and storage nodes that stay away or come back empty: it has them replaced
// (writer/stand_ins.h).
#include <algorithm>
#include <utility>

#include "common/rpc/logging.h"
#include "compute-node/volume/writer_volume.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

constexpr int kLooks = 20;  // in the time after which a node is replaced
// While members change, the next group is not kept waiting for longer.
constexpr absl::Duration kBusyPause = absl::Seconds(1);

}  // namespace

StandIns::Absences WriterVolume::absences() const {
  std::lock_guard lock(mutex_);
  return stand_ins_.absences();
}

void WriterVolume::ResumeAbsences(const StandIns::Absences& absences) {
  std::lock_guard lock(mutex_);
  stand_ins_.Resume(absences);
}

bool WriterVolume::LookForStandIns() {
  std::vector<StandIns::Step> steps;
  bool is_busy = false;
  {
    std::lock_guard lock(mutex_);
    if (is_shut_down_ || phase_ != VolumePhase::kOpen) return !is_shut_down_ && !writer_;
    // Until the nodes have said what they hold, one without its segments would look well.
    if (!stand_ins_.absences().empty() && options_.recovery.adoption &&
        rpc::SteadyNow() < opened_at_ + options_.writer.retry_interval)
      return true;
    std::vector<StandIns::Node> nodes;
    for (const auto& node : nodes_) nodes.push_back({node->member, node->is_up});
    std::vector<quorum::SlotSet> well;
    for (const volume::Membership& group : writer_->memberships()) {
      const PgId pg(static_cast<uint32_t>(well.size()));
      quorum::SlotSet& slots = well.emplace_back();
      for (const quorum::Slot slot : group.ActiveSlots()) {
        if (IsReachable(writer_->Member({pg, slot}).state)) slots.Insert(slot);
        if (!writer_->IsLost({pg, slot})) continue;
        if (const auto node = NodeOf({pg, slot})) nodes[node->value()].lost.insert(pg);
      }
      is_busy |= !group.changes.empty();
    }
    steps = stand_ins_.Look(rpc::SteadyNow(), nodes, writer_->memberships(), well);
    is_busy |= std::exchange(last_stand_ins_, steps) != steps;
  }
  for (const StandIns::Step& step : steps) {
    const auto told = [step](const absl::Status& status) {
      if (status.ok()) return;
      spdlog::warn("a storage node cannot be replaced yet{}",
                   rpc::Fields("pg", step.pg, "from", step.from, "to", step.to, "error", status));
    };
    if (step.to.empty()) {
      spdlog::info("a storage node is back before its spare was ready, and stays{}",
                   rpc::Fields("pg", step.pg, "storage_node", step.from));
      told(UndoReplacement(step.pg, step.from));
    } else if (step.to == step.from) {
      spdlog::warn("a storage node has lost its segment, and gets a new one{}",
                   rpc::Fields("pg", step.pg, "storage_node", step.from));
      ReplaceSegment(step.pg, step.from, step.to, /*hold=*/false, told);
    } else {
      spdlog::warn("a storage node stays away, a spare takes its place{}",
                   rpc::Fields("pg", step.pg, "from", step.from, "to", step.to, "after",
                               absl::FormatDuration(options_.replace_after)));
      ReplaceSegment(step.pg, step.from, step.to, /*hold=*/false, told);
    }
  }
  return is_busy;
}

void WriterVolume::WatchForStandIns() {
  const absl::Duration longest = LookForStandIns() ? kBusyPause : absl::Seconds(30);
  const absl::Duration pause =
      std::clamp(options_.replace_after / kLooks, absl::Milliseconds(100), longest);
  timers_.After(pause, [this] { WatchForStandIns(); });
}

}  // namespace sextant::compute
