// `sextant segment ...`: replaces a member of a protection group, undoes that, shows who they are.
#include <algorithm>
#include <functional>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>

#include "absl/cleanup/cleanup.h"
#include "absl/time/clock.h"
#include "agent/client/remote_cluster.h"
#include "agent/core/drain.h"
#include "agent/core/targets.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/context.h"
#include "cli/operations/cluster/cluster.h"
#include "client/admin/change_outcome.h"
#include "client/admin/cluster_status.h"
#include "client/admin/compute_client.h"
#include "client/admin/status_client.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"
#include "common/rpc/status_wire.h"
#include "common/run/clock.h"
#include "common/run/deadline.h"
#include "common/run/poll.h"
#include "status/groups.h"

namespace sextant::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr absl::Duration kPollInterval = absl::Milliseconds(100);
constexpr absl::Duration kShowInterval = absl::Seconds(1);
constexpr absl::Duration kReopenPatience = absl::Seconds(10);

struct SegmentFlags {
  admin::SegmentReplacement replacement;
  bool wait = false;
  int timeout_ms = 600'000;
};

Json PgJson(const v1::PgProgress& pg, const std::vector<admin::ChangeView>& copies) {
  Json json = {{"pg", pg.pg()},
               {"membership", pg.membership()},
               {"in_effect", pg.is_in_effect()},
               {"members", Json::array()},
               {"changes", Json::array()}};
  for (const v1::MemberProgress& member : pg.members()) {
    json["members"].push_back(
        {{"node", member.node()}, {"state", member.state()}, {"scl", member.scl()}});
  }
  for (const v1::ChangeProgress& change : pg.changes()) {
    json["changes"].push_back({{"from", change.from()},
                               {"to", change.to()},
                               {"scl", change.scl()},
                               {"target", change.target()},
                               {"held", change.is_held()}});
    for (const admin::ChangeView& copy : copies) {
      if (copy.pg != pg.pg() || copy.progress.from() != change.from()) continue;
      if (copy.rebuilt_percent) json["changes"].back()["rebuilt_percent"] = *copy.rebuilt_percent;
      if (copy.seconds_left) json["changes"].back()["seconds_left"] = *copy.seconds_left;
    }
  }
  return json;
}

absl::Status ShowStatus(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const WriterAnswer writer, AskWriterOfVolume(options));
  const v1::ComputeStatus& status = writer.status;
  if (status.pgs().empty()) {
    return absl::UnavailableError(Text("the members are unknown, because no writer is open: ",
                                       status.node(), " is ", status.role(), ", ", status.phase()));
  }
  const absl::StatusOr<admin::ClusterStatus> cluster = ClusterOf(options)->GatherStatus();
  const auto changes = cluster.ok() ? cluster->changes : std::vector<admin::ChangeView>();
  if (options.json()) {
    Json json = Json::array();
    for (const v1::PgProgress& pg : status.pgs()) json.push_back(PgJson(pg, changes));
    PrintJson(Json({{"pgs", json}}));
    return absl::OkStatus();
  }
  const auto draw = options.remote != nullptr ? DrawGroupsByCopyset : DrawGroups;
  std::cout << draw(status, changes);
  return absl::OkStatus();
}

// What is new of a change, to standard error, at most once a second.
class ProgressPrinter {
 public:
  void Show(const GlobalOptions& options, const admin::SegmentReplacement& wish) {
    const absl::Time now = absl::Now();
    if (now < next_at_) return;
    next_at_ = now + kShowInterval;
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

// Until the group has no change of `from` and its membership is in effect. Somebody else may have
// undone the change, or a new writer finished what was to be undone.
absl::Status WaitUntilOver(const GlobalOptions& options, const admin::SegmentReplacement& wish,
                           bool is_undo, std::optional<uint32_t> slot, run::Deadline deadline) {
  ProgressPrinter printer;
  for (run::Poll poll(deadline, kPollInterval); poll.Next();) {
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
void RecordInCatalog(const GlobalOptions& options, const admin::SegmentReplacement& wish,
                     bool is_undo, const v1::PgProgress* before) {
  std::string from = wish.from, to = wish.to;
  if (is_undo) {
    if (before == nullptr) return;
    const auto change = std::ranges::find(before->changes(), wish.from, &v1::ChangeProgress::from);
    if (change == before->changes().end()) return;
    from = change->to();
    to = wish.from;
  }
  if (from == to) return;
  const absl::Status recorded = options.remote->Update([&](fleet::Catalog* catalog) {
    return fleet::RecordMove(options.database_or_main(), wish.pg, from, to, catalog);
  });
  if (recorded.ok()) return;
  std::cerr << "warning: the catalog has not recorded the change, so the controller may revert it: "
            << View(recorded.message()) << "\n";
}

// Lets a drain of the new node wait for the request (agent/core/drain.h). Segments must be
// replaceable while the catalog is down, so then only its last copy is checked.
absl::Status RecordMoveRequest(uint64_t id, const std::string& node,
                               fleet::RemoteCluster* cluster) {
  const auto record = std::bind_front(fleet::RecordMoveRequest, id, node);
  cluster->Refresh().IgnoreError();
  if (fleet::HasCatalogWriter(cluster->state())) {
    absl::Status recorded = cluster->Update(record);
    if (!absl::IsUnavailable(recorded)) return recorded;
  }
  fleet::Catalog copy = cluster->catalog();
  return record(&copy);
}

// A record that stays only delays a drain.
void EraseRequest(uint64_t id, fleet::RemoteCluster* cluster) {
  if (std::ranges::count(cluster->catalog().move_requests(), id, &v1::MoveRequest::id) == 0) return;
  const auto erase = [id](fleet::Catalog* catalog) {
    fleet::EraseMoveRequest(id, catalog);
    return absl::OkStatus();
  };
  cluster->Update(erase).IgnoreError();
}

// Asks for the change; the slot that the member had then. UNAVAILABLE means to ask again: an
// earlier step, a segment that is being dropped, or a mirror that first reopens its volume.
absl::StatusOr<std::optional<uint32_t>> Request(const GlobalOptions& options,
                                                const SegmentFlags& flags, bool is_undo,
                                                run::Deadline deadline) {
  const admin::SegmentReplacement& wish = flags.replacement;
  const run::Deadline reopened_by = std::min<absl::Time>(deadline, absl::Now() + kReopenPatience);
  const bool is_recorded = options.remote != nullptr && !is_undo && wish.from != wish.to;
  const uint64_t id = run::Random64();
  absl::Status status;
  const absl::Cleanup erase = [&] {
    const bool is_answered = !absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status);
    if (is_recorded && is_answered) EraseRequest(id, options.remote.get());
  };
  for (run::Poll poll(deadline, kPollInterval); poll.Next();) {
    const absl::StatusOr<WriterAnswer> writer = AskWriterOfVolume(options);
    if (writer.ok() && is_recorded)
      RETURN_IF_ERROR(RecordMoveRequest(id, wish.to, options.remote.get()));
    status = writer.status();
    if (writer.ok()) {
      status = is_undo ? admin::UndoReplace({writer->address}, wish.pg, wish.from,
                                            admin::kControlTimeout)
                       : admin::ReplaceSegment({writer->address}, wish, admin::kControlTimeout);
    }
    if (status.ok()) {
      const v1::PgProgress* pg = GroupOf(writer->status, wish.pg);
      if (options.remote != nullptr) RecordInCatalog(options, wish, is_undo, pg);
      return pg == nullptr ? std::nullopt : admin::SlotToReplace(*pg, wish.from);
    }
    const bool is_mirror = writer.ok() && rpc::RoleOf(writer->status) == RoleKind::kMirror;
    const bool insists = flags.wait || (is_mirror && absl::Now() < reopened_by);
    if (!absl::IsUnavailable(status) || !insists) break;
  }
  return absl::Status(status);  // a copy, because `erase` reads it afterwards
}

absl::Status RunChange(bool is_undo, const GlobalOptions& options, const SegmentFlags& flags) {
  const admin::SegmentReplacement& wish = flags.replacement;
  const absl::Time begin = absl::Now();
  const run::Deadline deadline = begin + absl::Milliseconds(flags.timeout_ms);
  ASSIGN_OR_RETURN(const std::optional<uint32_t> slot, Request(options, flags, is_undo, deadline));
  if (flags.wait) RETURN_IF_ERROR(WaitUntilOver(options, wish, is_undo, slot, deadline));
  const double seconds = absl::ToDoubleSeconds(absl::Now() - begin);
  const std::string done = is_undo ? " stays" : Text(" is replaced by ", wish.to);
  const std::string begun = is_undo ? " will stay" : Text(" is being replaced by ", wish.to);
  return PrintResult(
      options, {{"pg", wish.pg}, {"from", wish.from}, {"over", flags.wait}, {"seconds", seconds}},
      Text("pg ", wish.pg, ": ", wish.from,
           flags.wait ? done : begun + "; see `sextant segment status`", "\n"));
}

void AddChangeOptions(args::Command* verb, SegmentFlags* flags) {
  verb->add_option("--pg", flags->replacement.pg, "The protection group.")->required();
  verb->add_option("--from", flags->replacement.from, "The storage node to replace.")->required();
  verb->add_flag("--wait", flags->wait, "Waits until the change is finished.");
  rpc::AddNumber(verb, "--timeout-ms", &flags->timeout_ms, "Time limit.", rpc::kAboveZero);
}

}  // namespace

void AddSegmentCommands(args::Command* app, Cli* cli) {
  args::Command* noun = AddNoun(app, "segment", "Replaces storage nodes while commits continue.");
  auto flags = std::make_shared<SegmentFlags>();

  args::Command* replace =
      AddVerb(noun, cli, "replace",
              "Moves a segment to another storage node in the same "
              "zone, or rebuilds a lost segment on the same node.",
              Target::kDatabase, std::bind_front(RunChange, /*is_undo=*/false), flags);
  AddChangeOptions(replace, flags.get());
  replace->add_option("--to", flags->replacement.to, "The storage node that replaces it.")
      ->required();
  replace->add_flag("--hold", flags->replacement.hold,
                    "Keeps both members until the command is repeated without --hold.");

  args::Command* undo =
      AddVerb(noun, cli, "undo", "Reverts a replacement that is not finished.", Target::kDatabase,
              std::bind_front(RunChange, /*is_undo=*/true), flags);
  AddChangeOptions(undo, flags.get());

  AddVerb(noun, cli, "status",
          "Shows the members of each protection group and changes in progress.", Target::kDatabase,
          ShowStatus);
}

}  // namespace sextant::cli
