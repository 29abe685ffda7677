// See segment_change.h.
#include "cli/operations/cluster/segment_change.h"

#include <algorithm>
#include <iostream>
#include <memory>
#include <optional>

#include "absl/cleanup/cleanup.h"
#include "absl/time/clock.h"
#include "cli/command/compute_nodes.h"
#include "cli/operations/cluster/cluster.h"
#include "client/admin/change_outcome.h"
#include "client/admin/cluster_status.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/clock.h"
#include "common/run/deadline.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kSegmentPoll = absl::Milliseconds(100);
constexpr absl::Duration kSegmentShowInterval = absl::Seconds(1);
constexpr absl::Duration kReopenPatience = absl::Seconds(10);

// Tells on standard error what is new of a change, at most once a second.
class ChangePrinter {
 public:
  void Show(const GlobalOptions& options, const admin::SegmentReplacement& wish) {
    const absl::Time now = absl::Now();
    if (now < next_at_) return;
    next_at_ = now + kSegmentShowInterval;
    const absl::StatusOr<admin::ClusterStatus> cluster = ClusterOf(options)->GatherStatus();
    if (!cluster.ok()) return;
    for (const admin::ChangeView& change : cluster->changes) {
      if (change.pg == wish.pg && change.progress.from() == wish.from) Print(change, now);
    }
  }

 private:
  void Print(const admin::ChangeView& change, absl::Time now) {
    std::string text = admin::DescribeChange(change);
    if (text == shown_) return;
    shown_ = text;
    if (change.copied_bytes > copied_bytes_ && copied_bytes_ > 0) {
      const double seconds = absl::ToDoubleSeconds(now - copied_at_);
      const double bytes = static_cast<double>(change.copied_bytes - copied_bytes_);
      text += Text(", ", SizeText(static_cast<uint64_t>(bytes / seconds)), "/s");
    }
    copied_bytes_ = change.copied_bytes;
    copied_at_ = now;
    std::cerr << text << std::endl;
  }

  run::Deadline next_at_ = absl::InfinitePast();
  std::string shown_;
  uint64_t copied_bytes_ = 0;
  absl::Time copied_at_;
};

// Null: the node has no open volume with that group.
const v1::PgProgress* GroupOf(const v1::ComputeStatus& status, uint32_t pg) {
  if (rpc::PhaseOf(status) == NodePhase::kFenced || pg >= static_cast<uint32_t>(status.pgs_size()))
    return nullptr;
  return &status.pgs(static_cast<int>(pg));
}

// Waits until the group has no change of `from` and its membership is in effect. Somebody else may
// have undone the change, or a new writer finished what was to be undone.
absl::Status WaitUntilOver(const GlobalOptions& options, const admin::SegmentReplacement& wish,
                           bool is_undo, std::optional<uint32_t> slot, run::Deadline deadline) {
  ChangePrinter printer;
  for (run::Poll poll(deadline, kSegmentPoll); poll.Next();) {
    const absl::StatusOr<WriterAnswer> writer = AskWriterOfVolume(options);
    if (admin::IsLoginRejected(writer.status())) return writer.status();
    if (const v1::PgProgress* pg = writer.ok() ? GroupOf(writer->status, wish.pg) : nullptr) {
      const bool is_under_way =
          std::ranges::count(pg->changes(), wish.from, &v1::ChangeProgress::from) > 0;
      if (pg->is_in_effect() && !is_under_way) return admin::CheckOutcome(*pg, wish, is_undo, slot);
      printer.Show(options, wish);
    }
  }
  return absl::UnavailableError(
      "the change is not finished yet and continues: see `segment status`");
}

// Makes an accepted change the group's target, or the controller would move the segment back.
// `before`: the group as it was before the request.
void RecordChange(Cluster& cluster, const admin::SegmentReplacement& wish, bool is_undo,
                  const v1::PgProgress* before) {
  std::string from = wish.from, to = wish.to;
  if (is_undo) {
    if (before == nullptr) return;
    const auto change = std::ranges::find(before->changes(), wish.from, &v1::ChangeProgress::from);
    if (change == before->changes().end()) return;
    from = change->to();
    to = wish.from;
  }
  if (from == to) return;
  const absl::Status recorded = cluster.RecordMove(wish.pg, from, to);
  if (recorded.ok()) return;
  std::cerr << "warning: the catalog has not recorded the change, so the controller may revert it: "
            << View(recorded.message()) << "\n";
}

// Asks for the change, and returns the member's slot. UNAVAILABLE means to ask again: an
// earlier step, a segment that is being dropped, or a mirror that first reopens its volume.
absl::StatusOr<std::optional<uint32_t>> RequestChange(const GlobalOptions& options,
                                                      const SegmentFlags& flags, bool is_undo,
                                                      run::Deadline deadline) {
  const admin::SegmentReplacement& wish = flags.replacement;
  const run::Deadline reopened_by = std::min<absl::Time>(deadline, absl::Now() + kReopenPatience);
  const std::unique_ptr<Cluster> cluster = ClusterOf(options);
  const bool is_recorded = !is_undo && wish.from != wish.to;
  const uint64_t id = run::Random64();
  absl::Status status;
  const absl::Cleanup erase = [&] {
    const bool is_answered = !absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status);
    if (is_recorded && is_answered) cluster->EraseMoveRequest(id);
  };
  for (run::Poll poll(deadline, kSegmentPoll); poll.Next();) {
    const absl::StatusOr<WriterAnswer> writer = AskWriterOfVolume(options);
    if (writer.ok() && is_recorded) RETURN_IF_ERROR(cluster->RecordMoveRequest(id, wish.to));
    status = writer.status();
    if (writer.ok()) {
      status = is_undo ? admin::UndoReplace({writer->address}, wish.pg, wish.from,
                                            admin::kControlTimeout)
                       : admin::ReplaceSegment({writer->address}, wish, admin::kControlTimeout);
    }
    if (status.ok()) {
      const v1::PgProgress* pg = GroupOf(writer->status, wish.pg);
      RecordChange(*cluster, wish, is_undo, pg);
      return pg == nullptr ? std::nullopt : admin::SlotToReplace(*pg, wish.from);
    }
    const bool is_mirror = writer.ok() && rpc::RoleOf(writer->status) == RoleKind::kMirror;
    const bool insists = flags.wait || (is_mirror && absl::Now() < reopened_by);
    if (!absl::IsUnavailable(status) || !insists) break;
  }
  return absl::Status(status);  // a copy, because `erase` reads it afterwards
}

}  // namespace

absl::Status ChangeSegment(const GlobalOptions& options, const SegmentFlags& flags, bool is_undo) {
  const run::Deadline deadline = absl::Now() + absl::Milliseconds(flags.timeout_ms);
  ASSIGN_OR_RETURN(const std::optional<uint32_t> slot,
                   RequestChange(options, flags, is_undo, deadline));
  if (!flags.wait) return absl::OkStatus();
  return WaitUntilOver(options, flags.replacement, is_undo, slot, deadline);
}

}  // namespace sextant::cli
