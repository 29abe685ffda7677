// See shard_faults.h.
#include "tests/simulation/shards/shard_faults.h"

#include <optional>
#include <utility>

#include "tests/simulation/shards/lock_watch.h"
#include "tests/simulation/shards/shard_volume.h"

namespace sextant::simulation {
namespace {

constexpr const char* kStrikeNames[] = {
    "it is late",           "it is lost",           "its connection is reset",
    "the writer is killed", "the writer is paused", "the writer is cut off",
    "the caller is killed", "the caller is paused", "a storage node loses power"};
constexpr const char* kStepNames[] = {"LOCK",    "YIELD",    "PREPARE", "DECIDE",  "APPLY",
                                      "DISCARD", "ASK",      "PIN",     "CONFIRM", "ADVANCE",
                                      "COMMIT",  "ROLLBACK", "AWAIT"};

void CountStep(Sim* sim, shard::Step::Kind kind) {
  if (kind == shard::Step::kDecide) sim->Count(Rare::kCommitAcrossShards);
  if (kind == shard::Step::kYield) sim->Count(Rare::kLockYielded);
  if (kind == shard::Step::kAwait) sim->Count(Rare::kRowLockAwaited);
  if (kind == shard::Step::kAsk) sim->Count(Rare::kHomeAsked);
  if (kind == shard::Step::kAdvance) sim->Count(Rare::kCutAdvanced);
}

uint64_t ChanceOf(const StrikeChances& chances, const std::optional<SentStep>& step) {
  if (!step.has_value() || step->kind < shard::Step::kPrepare || step->kind > shard::Step::kAsk) {
    return chances.other;
  }
  return step->kind == shard::Step::kDecide ? chances.decision : chances.step;
}

std::string NameOfRequest(const v1::SqlRequest& request, const std::optional<SentStep>& step) {
  if (step.has_value() && step->kind < std::size(kStepNames)) return kStepNames[step->kind];
  return request.statements().empty() ? "a request" : request.statements().rbegin()->sql();
}

}  // namespace

absl::Duration ShardFaults::DrawTime() {
  const absl::Duration most = plan_.patience * (int64_t{1} << sim_.rng.Below(4));
  return sim_.Between(absl::ZeroDuration(), most);
}

void ShardFaults::Pass(const Message& message, const std::function<void()>& deliver) {
  const bool is_exposed = is_on_ && (aim_ == kWorld || aim_ == message.caller.process);
  if (!is_exposed || !message.writer->is_open() || !sim_.Happens(message.one_in)) return deliver();
  const Strike strike = plan_.strikes[sim_.rng.Below(plan_.strikes.size())];
  sim_.Tell(message.writer->address(), message.is_answer ? " answers " : " receives ", message.name,
            " of process ", message.caller.process, ": ", kStrikeNames[static_cast<int>(strike)]);
  if (strike == Strike::kLost) return sim_.Count(Fault::kMessageLost);
  if (strike == Strike::kLate) {
    sim_.Count(Fault::kMessageLate);
    return sim_.loop.After(DrawTime(), message.is_answer ? kWorld : message.writer->process(),
                           deliver);
  }
  // The message is lost with its connection, or the fault comes just behind it.
  const bool is_dropped = strike == Strike::kReset && sim_.rng.OneIn(2);
  const bool is_at_once = is_dropped || strike == Strike::kWriterCutOff;
  const absl::Duration moment = is_at_once
                                    ? absl::ZeroDuration()
                                    : sim_.Between(absl::ZeroDuration(), 2 * plan_.link.delay_high);
  sim_.loop.After(moment, kWorld, [this, strike, message] { Inflict(strike, message); });
  if (!is_dropped) deliver();
}

void ShardFaults::Inflict(Strike strike, const Message& message) {
  ShardVolume& volume = message.writer->owner();
  switch (strike) {
    case Strike::kLate:
    case Strike::kLost:
      break;
    case Strike::kReset:
      sim_.Count(Fault::kStreamReset);
      return message.reset();
    case Strike::kWriterKilled:
      return volume.Kill(message.writer);
    case Strike::kWriterPaused:
      return volume.Pause(message.writer, 2 * DrawTime());
    case Strike::kWriterCutOff:
      return volume.CutOff(message.writer, 4 * DrawTime());
    case Strike::kCallerKilled:
      return message.caller.kill();
    case Strike::kCallerPaused:
      sim_.Count(Fault::kRouterPaused);
      return sim_.loop.Pause(message.caller.process, DrawTime());
    case Strike::kPowerLost:
      return volume.LosePower(4 * DrawTime());
  }
}

void ShardFaults::ServeSql(const ShardCaller& caller, ShardWriter* writer, const SqlTurn& turn,
                           const SqlAnswer& answer) {
  const SqlSessionId session = turn.session;
  if (turn.is_last) connections_.erase(session);
  if (!turn.request.has_value()) return writer->ServeSql(turn, answer);
  connections_[session] = {caller.process, writer, answer};
  last_used_[turn.request->on_behalf_of().session_id()] = session;
  const std::optional<SentStep> step = FindStep(*turn.request);
  if (step.has_value()) CountStep(&sim_, step->kind);
  Message message{.caller = caller,
                  .writer = writer,
                  .name = sim_.is_verbose ? NameOfRequest(*turn.request, step) : "",
                  .one_in = ChanceOf(caller.chances, step),
                  .is_answer = true,
                  .reset = [this, session] { Reset(session); }};
  const SqlAnswer pass_answer = [this, message, session,
                                 answer](const absl::StatusOr<SqlReply>& reply) {
    if (connections_.contains(session)) Pass(message, [answer, reply] { answer(reply); });
  };
  message.is_answer = false;
  Pass(message, [writer, turn, pass_answer] { writer->ServeSql(turn, pass_answer); });
}

void ShardFaults::Reset(SqlSessionId session) {
  const auto entry = connections_.extract(session);
  if (entry.empty()) return;
  ShardWriter* const writer = entry.mapped().writer;
  entry.mapped().answer(absl::UnavailableError("the connection was reset"));
  sim_.loop.After(absl::ZeroDuration(), writer->process(),
                  [writer, session] { writer->ResetSession(session); });
}

void ShardFaults::ResetLastOf(uint32_t router_session) {
  if (!is_on_ || Life::IsOver()) return;
  sim_.Tell("session ", router_session, " loses a connection");
  sim_.Count(Fault::kStreamReset);
  Reset(last_used_[router_session]);
}

void ShardFaults::ProcessDied(ProcessId process) {
  if (sim_.rng.OneIn(4)) return;
  for (const auto& [session, connection] : connections_) {
    if (connection.caller != process && connection.writer->process() != process) continue;
    sim_.loop.After(sim_.Between(absl::ZeroDuration(), 4 * plan_.link.delay_high), kWorld,
                    [this, id = session] { Reset(id); });
  }
}

}  // namespace sextant::simulation
