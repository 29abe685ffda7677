// See controller_host.h.
#include "tests/simulation/placement/controller_host.h"

#include <utility>

#include "tests/simulation/placement/fleet_view.h"

namespace sextant::simulation {

ControllerHost::ControllerHost(World world, int number)
    : sim_(*world.sim),
      world_(std::move(world)),
      plan_(world_.plan->fleet),
      number_(number),
      process_(sim_.AddProcess()) {}

void ControllerHost::Start() {
  sim_.loop.Start(process_);
  placement_ = {};
  known_version_ = 0;
  idle_since_.reset();
  BeginNextRound();
}

absl::Duration ControllerHost::DrawDelay(uint64_t one_in) {
  if (is_calm_ || !sim_.Happens(one_in)) return absl::ZeroDuration();
  return sim_.Between(absl::ZeroDuration(), plan_.delay_high);
}

bool ControllerHost::Hears(ProcessId process) const {
  return sim_.loop.IsUp(process) && !sim_.loop.IsPaused(process) &&
         !world_.network->IsCut(process, process_);
}

// The newest that it hears of, which need not be the newest that there is.
ComputeHost* ControllerHost::FindWriter() const {
  ComputeHost* newest = nullptr;
  for (ComputeHost* host : world_.computes) {
    if (!host->is_open() || !Hears(host->process())) continue;
    if (newest == nullptr || host->epoch() > newest->epoch()) newest = host;
  }
  return newest;
}

// --- a round

void ControllerHost::BeginNextRound() {
  sim_.loop.After(sim_.Between(plan_.round / 2, plan_.round), process_,
                  [this] { Observe(std::make_shared<Round>()); });
}

void ControllerHost::Then(void (ControllerHost::*step)(const RoundRef&), const RoundRef& round) {
  sim_.loop.After(DrawDelay(plan_.stall_one_in), process_,
                  [this, step, round] { (this->*step)(round); });
}

void ControllerHost::Observe(const RoundRef& round) {
  round->version_before = known_version_;
  for (NodeNo node = 0; node < std::ssize(*world_.nodes); ++node) {
    if (Hears((*world_.nodes)[node]->process())) round->heard.insert(node);
  }
  round->writer = FindWriter();
  if (round->writer == nullptr) return ReadCatalog(round);
  world_.network->Call<Survey>(
      process_, round->writer->process(), world_.plan->compute.call_timeout,
      [host = round->writer, checker = world_.checker](const auto& answer) {
        if (!host->is_open()) return answer(absl::UnavailableError("it is not the writer"));
        answer(Survey{host->writer()->Progress(), checker->TruthFor(host->epoch())});
      },
      [this, round](absl::StatusOr<Survey> survey) {
        if (survey.ok()) round->survey = *std::move(survey);
        Then(&ControllerHost::ReadCatalog, round);
      });
}

void ControllerHost::ReadCatalog(const RoundRef& round) {
  world_.network->Call<CatalogRow>(
      process_, world_.catalog->process(), world_.plan->compute.call_timeout,
      [catalog = world_.catalog](const auto& answer) { answer(catalog->row()); },
      [this, round](absl::StatusOr<CatalogRow> row) {
        if (!row.ok()) return BeginNextRound();
        round->catalog = *std::move(row);
        known_version_ = round->catalog.version;
        Then(&ControllerHost::Decide, round);
      });
}

void ControllerHost::Decide(const RoundRef& round) {
  const std::optional<Survey>& survey = round->survey;
  round->seen = FleetViewOf(plan_, round->catalog, round->heard,
                            survey.has_value() ? &survey->progress : nullptr);
  round->planned = round->seen;
  const Instant now = Instant::FromNanos(sim_.loop.LocalNow(process_).nanos() * plan_.clock_factor);
  placement_.Plan(plan_.policy, now, &round->planned);
  const CatalogRow next = WithDecisions(round->catalog, round->planned);
  if (next == round->catalog) return Act(round);
  idle_since_.reset();
  world_.network->Call<bool>(
      process_, world_.catalog->process(), world_.plan->compute.call_timeout,
      [catalog = world_.catalog, next](const auto& answer) { answer(catalog->Swap(next)); },
      [this, round](const absl::StatusOr<bool>& is_stored) {
        if (is_stored.value_or(false)) return Then(&ControllerHost::Act, round);
        if (is_stored.ok()) sim_.Count(Rare::kPlanOvertaken);
        BeginNextRound();
      });
}

void ControllerHost::Act(const RoundRef& round) {
  BeginNextRound();
  round->moves = placement::NextMoves(round->planned, plan_.policy);
  world_.checker->Planned(round->seen, round->planned, round->moves);
  CountSituations(*round);
  if (!round->survey.has_value() || !round->moves.empty()) {
    idle_since_.reset();
  } else if (!idle_since_.has_value()) {
    idle_since_ = sim_.loop.now();
  }
  for (const placement::Move& move : round->moves.undo) Send(round, move, /*is_undo=*/true);
  for (const placement::Move& move : round->moves.begin) Send(round, move, /*is_undo=*/false);
  for (const auto& [node, since] : round->catalog.draining) {
    if (!round->planned.IsDrained(IdOf(node))) continue;
    const DrainedReport report{node, round->version_before, round->survey.value_or(Survey()).truth};
    world_.checker->FoundDrained(node, report.truth);
    world_.on_drained(report);
  }
}

void ControllerHost::CountSituations(const Round& round) {
  for (const placement::Move& move : round.moves.waiting) {
    if (move.obstacle == placement::Obstacle::kThrottle) sim_.Count(Rare::kMoveThrottled);
    if (move.obstacle == placement::Obstacle::kZoneOut) sim_.Count(Rare::kMoveWaitedForZone);
  }
  if (round.survey.has_value() && !round.survey->truth.is_of_newest_writer) {
    sim_.Count(Rare::kOldWriterObserved);
  }
}

// --- requests

// The next round shows what came of it.
void ControllerHost::Send(const RoundRef& round, const placement::Move& move, bool is_undo) {
  const ProcessId writer = round->writer->process();
  const int copies = !is_calm_ && sim_.Happens(plan_.repeat_one_in) ? 2 : 1;
  for (int copy = 0; copy < copies; ++copy) {
    const absl::Duration delay = DrawDelay(copy == 0 ? plan_.late_one_in : 1);
    world_.network->Call<bool>(
        process_, writer, world_.plan->compute.call_timeout,
        [=, this](const auto& /*answer*/) {
          sim_.loop.After(delay, writer, [=, this] { Serve(round, move, is_undo); });
        },
        [](const absl::StatusOr<bool>& /*reply*/) {});
  }
}

void ControllerHost::Serve(const RoundRef& round, const placement::Move& move, bool is_undo) {
  ComputeHost* host = round->writer;
  const PgId pg = move.segment.pg;
  if (!host->is_open() || pg.value() >= host->writer()->memberships().size()) return;
  const MembershipEpoch met = host->writer()->MembershipOf(pg).epoch;
  const std::string& from = round->planned.node(move.from).name;
  const std::string& to = round->planned.node(move.to).name;
  const auto done = [=, this](const absl::Status& status) {
    sim_.Tell("controller ", number_, is_undo ? " undoes" : " moves", " pg ", pg, " in ",
              volume::FormatMembershipEpoch(move.epoch), " from ", from, " to ", to, ", ",
              placement::NameOf(move.cause), ": ", status.ToString());
    if (absl::IsAborted(status)) sim_.Count(Rare::kLateRequestRefused);
    if (!status.ok()) return;
    world_.checker->RequestAccepted(move, met);
    if (is_undo) return sim_.Count(Rare::kMoveUndone);
    world_.checker->MoveBegan(move, round->moves, *host->writer(), plan_.policy.copies_per_node);
    sim_.Count(
        static_cast<Rare>(static_cast<int>(Rare::kMovedForRepair) + static_cast<int>(move.cause)));
  };
  if (is_undo) return done(host->UndoReplacement(pg, from, move.epoch));
  host->ReplaceSegment(pg, from, to, /*hold=*/false, done, move.epoch);
}

}  // namespace sextant::simulation
