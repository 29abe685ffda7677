// `sextant segment ...`: replaces a member of a protection group, undoes that, shows who they are.
#include <functional>
#include <iostream>
#include <nlohmann/json.hpp>

#include "absl/time/clock.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/context.h"
#include "cli/operations/cluster/cluster.h"
#include "cli/operations/cluster/segment_change.h"
#include "client/admin/cluster_status.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"
#include "status/groups.h"

namespace sextant::cli {
namespace {

using Json = nlohmann::ordered_json;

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
  const auto draw = ClusterOf(options)->HasController() ? DrawGroupsByCopyset : DrawGroups;
  std::cout << draw(status, changes);
  return absl::OkStatus();
}

absl::Status RunChange(bool is_undo, const GlobalOptions& options, const SegmentFlags& flags) {
  const admin::SegmentReplacement& wish = flags.replacement;
  const absl::Time begin = absl::Now();
  RETURN_IF_ERROR(ChangeSegment(options, flags, is_undo));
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
