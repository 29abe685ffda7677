// See read_holds.h.
#include "compute-node/volume/read_holds.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/format.h"
#include "common/base/text.h"
#include "common/rpc/clock.h"
#include "common/rpc/logging.h"
#include "common/volume/branch_origin.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

constexpr absl::Duration kEndedHoldMemory = absl::Hours(1);

}  // namespace

ReadHolds::ReadHolds(WriterState* state, OpenReadPoints* points, Followers* followers,
                     CommitHistory* history)
    : state_(*state),
      points_(*points),
      followers_(*followers),
      history_(*history),
      alarm_(state->options().large_held_bytes) {}

void ReadHolds::Open() {
  points_.HoldIn(&state_.writer());
  readers_return_by_ = state_.opened_at();
  // A volume that was never written has had no readers.
  if (state_.recovered().vdl > Lsn()) {
    readers_return_by_ = readers_return_by_ + state_.options().followers.hold;
  }
  Tick(rpc::SteadyNow());
}

void ReadHolds::Tick(Instant now) {
  if (!points_.IsGraceStepDue(now)) return;
  const Writer& writer = state_.writer();
  held_log_.Note(writer.vdl(), writer.counters().redo_bytes, now);
  history_.Tick();
  MoveHold(now);
  KeepBudget(now);
  CheckHeldBytes();
  points_.AddGracePoint(writer.vdl(), now);
}

std::multimap<Lsn, std::string> ReadHolds::Holders() const {
  std::multimap<Lsn, std::string> holders;
  const Lsn kept = state_.writer().pgmrpl();
  const auto add = [&](std::optional<Lsn> hold, std::string holder) {
    if (hold) holders.emplace(std::max(*hold, kept), std::move(holder));
  };
  for (const auto& [name, lsn] : named_consumers_) {
    if (!name.empty()) add(lsn, "the consumer " + name);
  }
  if (holders.empty() || for_consumers_ < holders.begin()->first)
    add(for_consumers_, "the consumer that is furthest behind");
  add(points_.LowestOfArchive(), "the archive");
  if (const std::optional<Lsn> lowest = points_.LowestOpen(); lowest != points_.LowestOfArchive()) {
    const Renewals renewals = points_.OpenRenewals();
    add(lowest, lowest && renewals.contains(*lowest)
                    ? renewals.at(*lowest).work
                    : "the oldest snapshot, of a read or a stream");
  }
  if (const std::optional<Lsn> lowest = followers_.LowestHold())
    add(lowest, "a read at " + followers_.NamesHolding(*lowest + 1));
  add(TimeTravelFrom(), "the whole period of time travel");
  return holders;
}

absl::Status ReadHolds::WithHolder(absl::Status refusal) const {
  if (refusal.ok()) return refusal;
  const std::multimap<Lsn, std::string> holders = Holders();
  const uint64_t bytes = holders.empty() ? 0 : HeldAbove(holders.begin()->first).bytes;
  if (bytes < state_.options().writer.room_kept_bytes) return refusal;
  return NoRoomError(Text(View(refusal.message()), "; ", SizeText(bytes), " of log are held for ",
                          holders.begin()->second),
                     IsRoomHeld(refusal));
}

// After an opening, holders need time to show what they hold, so all log counts as the dearest.
protocol::HoldStarts ReadHolds::Starts(Instant now) const {
  if (now < readers_return_by_) return {};
  const Lsn kept = state_.writer().pgmrpl(), vdl = state_.writer().vdl();
  const Lsn archive = points_.LowestOfArchive().value_or(vdl);
  protocol::HoldStarts starts{
      std::min(points_.LowestOpen().value_or(vdl), followers_.LowestHold(kept).value_or(vdl)),
      archive, archive};
  for (const Lsn point : points_.RenewedWithin(state_.options().retain, now))
    starts.work_from = std::min(starts.work_from, point);
  // A lost consumer is not among these. It holds newer log, but has nothing more to lose.
  for (const auto& [name, lsn] : named_consumers_) {
    starts.final_from = std::min(starts.final_from, lsn);
    if (name.starts_with(volume::kBranchHoldPrefix))
      starts.spared_from = std::min(starts.spared_from, lsn);
  }
  return starts;
}

// The log is collected from its start, so among reads only the end of the oldest gains room.
void ReadHolds::KeepBudget(Instant now) {
  Writer& writer = state_.writer();
  const protocol::HoldStarts starts = Starts(now);
  writer.AskForFloors(starts);
  // After an opening, holders get time to show how little of the inherited log they need.
  const bool is_new = now < readers_return_by_;
  const uint64_t inherited = is_new ? 0 : writer.members().inherited_log_bytes();
  const protocol::HoldFloors floors =
      writer.Floors([&](uint64_t bytes) { return held_log_.OldestWithin(bytes, inherited); });
  const Lsn recent = points_.LowestGrace().value_or(Lsn());
  for (const std::string& node : writer.LimitMemberHolds(
           std::min(std::max({floors.members, floors.commit, floors.optional}), recent))) {
    NoteEnded(Text("storage node ", node, ", which will have to copy pages"), now);
  }
  Lsn needed = std::min(
      std::max({floors.reads, floors.commit, std::min(floors.optional, starts.spared_from)}),
      recent);
  if (is_new && needed < state_.recovered().vdl) needed = std::min(needed, floors.commit);
  if (needed <= writer.pgmrpl()) return;
  // A batch may end within a commit, and PGMRPL must not. Rounding up passes no further holder.
  const std::multimap<Lsn, std::string> holders = Holders();
  const auto survivor = holders.lower_bound(needed);
  const Lsn floor = std::min({held_log_.CommitFrom(needed), recent,
                              survivor != holders.end() ? survivor->first : recent,
                              points_.LowestOpen(needed).value_or(recent),
                              followers_.LowestHold(needed).value_or(recent)});
  for (auto holder = holders.begin(); holder != survivor; ++holder) NoteEnded(holder->second, now);
  // One read point stands for many holders, and the younger ones keep what they have.
  writer.OpenReadPoint(floor);
  writer.LimitReadHolds(floor);
  MoveHold(now);
  writer.CloseReadPoint(floor);
}

// The period of time travel is cut with every tick, and a member's hold ends group by group.
void ReadHolds::NoteEnded(const std::string& holder, Instant now) {
  std::erase_if(noted_at_,
                [now](const auto& note) { return now - note.second >= kEndedHoldMemory; });
  const auto [note, is_new] = noted_at_.try_emplace(holder, now);
  if (!is_new && now - note->second < absl::Minutes(1)) return;
  note->second = now;
  ended_.push_back(Text("disks are nearly full, so the log is no longer kept for ", holder));
}

std::map<std::string, absl::Duration> ReadHolds::RecentlyEnded(Instant now) const {
  std::map<std::string, absl::Duration> ages;
  for (const auto& [holder, at] : noted_at_) {
    if (now - at < kEndedHoldMemory) ages[holder] = now - at;
  }
  return ages;
}

void ReadHolds::HoldFor(Lsn read_point) {
  if (!hold_ || read_point < *hold_) MoveHold(rpc::SteadyNow());
}

void ReadHolds::RenewFor(const std::vector<Lsn>& read_points, Instant now) {
  for (const Lsn point : read_points) points_.Renew(point, "work on a reader", now);
}

void ReadHolds::KeepForConsumers(std::optional<Lsn> from, std::map<std::string, Lsn> named) {
  named_consumers_ = std::move(named);
  for_consumers_ = from;
  if (from && state_.has_writer() && !state_.is_shut_down()) HoldFor(*from);
}

std::optional<Lsn> ReadHolds::TimeTravelFrom() const {
  return history_.RetainedFrom(held_log_.NewestBefore(state_.options().retain));
}

// What is kept whether anything reads it or not.
std::optional<Lsn> ReadHolds::RetainedFrom() const {
  const std::optional<Lsn> for_time_travel = TimeTravelFrom();
  if (!for_consumers_) return for_time_travel;
  return std::min(*for_consumers_, for_time_travel.value_or(*for_consumers_));
}

ReadsWarning ReadHolds::TakeWarning() { return std::exchange(warning_, {}); }

// One read point covers what readers hold, what time travel may reach, and after an opening what
// readers held before it. A hold below PGMRPL comes too late.
void ReadHolds::MoveHold(Instant now) {
  for (const std::string& reader : followers_.Expire(now)) {
    spdlog::warn("reader timed out; its read point was released{}", rpc::Fields("reader", reader));
  }
  Writer& writer = state_.writer();
  std::optional<Lsn> hold = followers_.LowestHold();
  const auto add = [&hold](Lsn lsn) { hold = std::min(hold.value_or(lsn), lsn); };
  if (now < readers_return_by_) add(state_.recovered().pgmrpl);
  if (const std::optional<Lsn> retained = RetainedFrom()) add(*retained);
  // Long work must outlast a lost connection, which closes its views.
  const std::vector<Lsn> renewed = points_.RenewedWithin(state_.options().retain, now);
  if (!renewed.empty()) add(renewed.front());
  const Lsn oldest = OldestToHold(now);
  if (hold) hold = std::max({*hold, oldest, writer.pgmrpl()});
  history_.Forget(writer.pgmrpl());
  if (hold != hold_) {
    if (hold) writer.OpenReadPoint(*hold);
    if (hold_) writer.CloseReadPoint(*hold_);
    hold_ = hold;
  }
  EndReadsBelow(oldest);
}

// Of the reads that still hold something, here and on readers.
std::optional<Lsn> ReadHolds::LowestRead() const {
  const std::optional<Lsn> local = points_.LowestOpen();
  const std::optional<Lsn> remote = followers_.LowestHold();
  if (!remote || *remote < state_.writer().pgmrpl()) return local;
  return std::min(*remote, local.value_or(*remote));
}

// A read costs nothing more for what time travel or progressing work keeps anyway. LSN 0: there is
// no limit.
Lsn ReadHolds::OldestToHold(Instant now) const {
  const absl::Duration max_age = state_.options().max_snapshot_age;
  if (max_age <= absl::ZeroDuration()) return Lsn();
  const Lsn newest = held_log_.NewestBefore(max_age);
  const std::vector<Lsn> renewed = points_.RenewedWithin(max_age, now);
  return std::min(
      {newest, RetainedFrom().value_or(newest), renewed.empty() ? newest : renewed.front()});
}

void ReadHolds::EndReadsBelow(Lsn oldest) {
  const std::optional<Lsn> lowest = LowestRead();
  if (!lowest || *lowest >= oldest) return;
  warning_ = {ReadsWarning::Kind::kEnded, held_log_.Above(*lowest),
              followers_.NamesHolding(oldest)};
  state_.writer().EndReadPointsBelow(oldest);
}

void ReadHolds::CheckHeldBytes() {
  HeldLog::Held held;
  const std::optional<Lsn> lowest = LowestRead();
  if (lowest) held = held_log_.Above(*lowest);
  if (const auto retained = RetainedFrom()) {
    held.bytes -= std::min(held.bytes, held_log_.Above(*retained).bytes);
  }
  if (!alarm_.Rings(held.bytes)) return;
  warning_ = {ReadsWarning::Kind::kLarge, held, followers_.NamesHolding(*lowest + 1)};
}

}  // namespace sextant::compute
