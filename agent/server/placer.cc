// See placer.h.
#include "agent/server/placer.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "agent/core/placement_report.h"
#include "agent/core/targets.h"
#include "agent/placement/moves.h"
#include "client/admin/compute_client.h"
#include "client/admin/member_health.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "common/run/clock.h"
#include "sql/shard/shard_name.h"

namespace sextant::fleet {
namespace {

constexpr absl::Duration kPlacerInterval = absl::Seconds(1);
// While a move is about to end, so that the next one does not wait.
constexpr absl::Duration kBusyInterval = absl::Milliseconds(200);
constexpr uint64_t kNearlyCopied = 64 << 20;
// A large fleet is surveyed less often.
constexpr int64_t kGroupsPerSecond = 2'000;
// Longer than a writer waits for the new node.
constexpr absl::Duration kRequestTimeout = absl::Seconds(4);
// The rest waits for the next step, so that the report stays current.
constexpr absl::Duration kTimeForRequests = absl::Seconds(3);
constexpr size_t kMostTroubles = 8;

void LogLeavingNodes(const Catalog& before, const Catalog& after) {
  for (const std::string& node : after.leaving_nodes()) {
    if (std::ranges::count(before.leaving_nodes(), node) > 0) continue;
    spdlog::info("the segments of a storage node move to others{}", rpc::Fields("node", node));
  }
}

absl::Status RequestMove(const FleetView& view, const placement::Move& move,
                         const std::string& leader) {
  const bool is_undo = move.failure != placement::Failure::kNone;
  const uint32_t pg = move.segment.pg.value();
  const std::string& from = view.NameOf(move.from);
  const std::string& to = view.NameOf(move.to);
  RETURN_IF_ERROR(is_undo
                      ? admin::UndoReplace({leader}, pg, from, kRequestTimeout, move.epoch)
                      : admin::ReplaceSegment(
                            {leader}, {.pg = pg, .from = from, .to = to, .expected = move.epoch},
                            kRequestTimeout));
  spdlog::info("{}{}", is_undo ? "a move is undone" : "a segment moves",
               rpc::Fields("database", view.NameOf(move.segment.volume), "pg", pg, "from", from,
                           "to", to, "cause", NameOf(move.cause), "reason", ReasonFor(view, move)));
  return absl::OkStatus();
}

std::string TroubleOf(const FleetView& view, const placement::Move& move,
                      const absl::Status& error) {
  const std::string& database = view.NameOf(move.segment.volume);
  const bool lacks_login = absl::IsUnauthenticated(error) || absl::IsPermissionDenied(error);
  return Text("group ", move.segment.pg, " of ", database, " cannot move to ", view.NameOf(move.to),
              " yet: ",
              lacks_login ? Text("write an admin's USER:PASSWORD to logins/",
                                 shard::DatabaseOfClients(database), " in the folder of each agent")
                          : std::string(error.message()));
}

// `cluster upgrade` asks the same of each writer before it restarts a machine.
std::string FindMissingMember(const Catalog& catalog, const Observations& observations) {
  for (const DatabaseRecord& database : catalog.databases()) {
    if (!HasVolume(database)) continue;
    const auto leader = observations.leaders.find(database.volume());
    const bool is_observed =
        leader != observations.leaders.end() && leader->second.status.pgs_size() > 0;
    const std::string lack = is_observed
                                 ? admin::WhatMembersLack(leader->second.status, /*is_idle=*/false)
                                 : "no writer reports on its members";
    if (!lack.empty()) return Printable(Text(database.name(), ": ", lack));
  }
  return "";
}

}  // namespace

void Placer::Start() {
  task_.Start("placer", [this] { return Step(); });
}

std::optional<v1::PlacementReport> Placer::report() const {
  const std::lock_guard lock(mutex_);
  return run::Now() - reported_at_ < kLiveWithin ? report_ : std::nullopt;
}

void Placer::SetReport(std::optional<v1::PlacementReport> report) {
  const std::lock_guard lock(mutex_);
  report_ = std::move(report);
  reported_at_ = run::Now();
}

absl::Duration Placer::Step() {
  const FleetState state = exchanger_.State();
  if (!catalog_.Find(state) || IsPlan(state.stamp())) {
    term_ = nullptr;
    SetReport(std::nullopt);
    return kPlacerInterval;
  }
  if (term_ == nullptr) term_ = std::make_unique<Term>();
  Observe(state);
  // The scheduler reports it if the catalog is not available.
  return Place(state).value_or(kPlacerInterval);
}

void Placer::Observe(const FleetState& state) {
  if (run::Now() < term_->next_survey) return term_->survey.AskLeaders(state, term_->changing);
  term_->survey.AskAll(state);
  int64_t groups = 0;
  for (const DatabaseRecord& each : state.catalog().databases()) groups += each.copysets_size();
  term_->next_survey =
      run::Now() + 0.9 * kPlacerInterval + absl::Seconds(groups) / kGroupsPerSecond;
}

absl::StatusOr<absl::Duration> Placer::Place(FleetState state) {
  const Catalog before = state.catalog();
  FleetView view;
  const auto plan = [&](Catalog* catalog) {
    view = ViewOf(*catalog, state.machines(), term_->survey.observations());
    term_->placement.Plan(PolicyOf(*catalog), run::Now(), &view.fleet);
    RecordTargets(view, catalog);
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(catalog_.Commit(plan, &state));
  LogLeavingNodes(before, state.catalog());
  const placement::Policy policy = PolicyOf(state.catalog());
  placement::Moves moves = placement::NextMoves(view.fleet, policy);
  term_->decisions.Observed(view, moves.under_way, run::Now());
  const std::vector<std::string> troubles = Request(view, &moves);
  v1::PlacementReport report = ReportOnPlacement(std::move(view), policy, moves);
  *report.mutable_stamp() = state.stamp();
  report.set_missing_member(FindMissingMember(state.catalog(), term_->survey.observations()));
  if (const std::optional<absl::Duration> left = term_->pace.TimeLeft(moves, run::Now())) {
    report.set_seconds_left(static_cast<uint64_t>(absl::ToInt64Seconds(*left)) + 1);
  }
  for (const std::string& trouble : troubles) report.add_troubles(Printable(trouble));
  for (const std::string& text : term_->decisions.Recent(run::Now())) {
    report.add_decisions(Printable(text));
  }
  SetReport(std::move(report));
  const bool is_busy =
      !moves.undo.empty() || std::ranges::any_of(moves.under_way, [](const placement::Move& move) {
        return move.bytes - move.copied < kNearlyCopied &&
               move.cause != placement::Cause::kOperator;
      });
  return is_busy ? kBusyInterval : kPlacerInterval;
}

std::vector<std::string> Placer::Request(const FleetView& view, placement::Moves* moves) {
  std::vector<std::string> troubles;
  const Instant deadline = run::Now() + kTimeForRequests;
  // After one request has timed out, the next for the same nodes would probably too.
  std::set<std::pair<VolumeId, placement::NodeId>> late;
  const auto request = [&](const placement::Move& move) {
    const VolumeId volume = move.segment.volume;
    term_->changing.insert(volume.value());
    if (late.contains({volume, move.to}) || run::Now() > deadline) return false;
    const absl::Status outcome =
        RequestMove(view, move, term_->survey.observations().leaders.at(volume.value()).address);
    if (outcome.ok()) term_->decisions.Requested(view, move, run::Now());
    if (absl::IsDeadlineExceeded(outcome)) late.insert({volume, move.to});
    if (!outcome.ok() && !absl::IsAborted(outcome) && troubles.size() < kMostTroubles) {
      troubles.push_back(TroubleOf(view, move, outcome));
    }
    return outcome.ok();
  };
  term_->changing.clear();
  for (const placement::Move& move : moves->under_way)
    term_->changing.insert(move.segment.volume.value());
  for (const placement::Move& move : moves->undo) request(move);
  for (const placement::Move& move : std::exchange(moves->begin, {})) {
    (request(move) ? moves->under_way : moves->begin).push_back(move);
  }
  return troubles;
}

}  // namespace sextant::fleet
