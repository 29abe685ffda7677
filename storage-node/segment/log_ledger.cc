// See log_ledger.h.
//
// A plan cuts the oldest log of every segment into chunks, and sorts the chunks of all volumes by
// what their collection would cost. Each demand for space then takes chunks from the front of that
// list until it has enough bytes, and raises the floors of their volumes past them.
//
// Invariants:
// - A log is collected from its start, so the held chunks of one volume appear in the list in the
//   order of their LSNs. A floor therefore passes no chunk that its demand has not counted.
// - The demands do not add up, because all take from the front of the same list. The largest one
//   decides how much goes.
// - A plan keeps nothing of the previous one. When space returns, the floors fall at once, and the
//   holds that have not ended yet survive.
#include "storage-node/segment/log_ledger.h"

#include <algorithm>
#include <tuple>

namespace sextant::storage {
namespace {

using protocol::HoldFloors;

// A plan visits every segment, so it is made often only while space is short.
constexpr absl::Duration kPlanInterval = absl::Seconds(1),
                         kShortPlanInterval = absl::Milliseconds(100);
// A writer that has not asked for this long is gone, and would obey no floor.
constexpr absl::Duration kQuestionLifetime = absl::Seconds(5);
// The files of collected log go within this time.
constexpr absl::Duration kReturnTime = absl::Seconds(5);
constexpr uint64_t kChunksPerKept = 32;

uint64_t Excess(uint64_t amount, uint64_t limit) { return amount - std::min(amount, limit); }

}  // namespace

void LogLedger::Asked(VolumeId volume, const protocol::RoomQuestion& question, Instant now) {
  Account& account = accounts_[volume];
  account.question = question;
  account.asked_at = now;
  kept_bytes_ = question.kept_bytes;
  if (question.wanted_for_commit > 0 || question.wanted_for_copy > 0)
    wanted_until_ = now + kQuestionLifetime;
}

bool LogLedger::IsPlanDue(Instant now) const {
  return now >= planned_at_ + (is_short_ || IsRoomWanted(now) ? kShortPlanInterval : kPlanInterval);
}

protocol::RoomReport LogLedger::ReportFor(VolumeId volume) const {
  protocol::RoomReport report = totals_;
  if (const auto account = accounts_.find(volume); account != accounts_.end())
    report.floors = account->second.floors;
  return report;
}

void LogLedger::Plan(uint64_t room, std::vector<Log> logs, Instant now) {
  planned_at_ = now;
  is_short_ = room < protocol::kPlentyOfRoom;
  std::erase_if(accounts_, [now](const auto& entry) {
    return now - entry.second.asked_at >= kQuestionLifetime;
  });
  std::erase_if(logs, [this](const Log& log) { return !accounts_.contains(log.volume); });
  Count(logs);

  // Writers say how much free space their waiting work needs in all. The same space serves one
  // waiter after the other, so the largest need counts.
  const uint64_t returning = ReturningBytes(room, now), expected = room + returning;
  uint64_t for_commit = 0, for_copy = 0;
  for (auto& [volume, account] : accounts_) {
    account.floors = {};
    for_commit = std::max(for_commit, Excess(account.question.wanted_for_commit, expected));
    for_copy = std::max(for_copy, Excess(account.question.wanted_for_copy, expected));
  }
  // The budget ends holds before anybody has to wait. It is lower for members than for reads.
  const auto budget = protocol::LogBudget::For(room, kept_bytes_);
  const uint64_t for_members = Excess(totals_.log_bytes, budget.for_members);
  const uint64_t for_reads = Excess(totals_.log_bytes, budget.for_reads);

  // Each demand below may end fewer kinds of holds than the one before it. A commit that would
  // otherwise be refused may end any.
  std::vector<Chunk> chunks = CheapestChunks(logs, std::max({for_members, for_commit, for_copy}));
  Release(chunks, for_commit, &HoldFloors::commit);

  // Log that a read holds is freed only if the members let go of it too.
  std::erase_if(chunks, [](const Chunk& chunk) { return chunk.is_protected; });
  Release(chunks, for_reads, &HoldFloors::reads);
  Release(chunks, for_reads, &HoldFloors::members);

  // A writer obeys the budget only of the disks that its write quorum needs. Commits go on without
  // this disk or a branch's copy, so the floor for those two passes neither the archive nor a
  // branch. It rises only if that frees enough, because half the space would help nobody.
  std::vector<Chunk> unspared = chunks;
  std::erase_if(unspared, [this](const Chunk& chunk) {
    return chunk.last_lsn > accounts_.at(chunk.volume).question.holds.spared_from;
  });
  uint64_t available = 0;
  for (const Chunk& chunk : unspared) available += chunk.bytes;
  available = std::min(available, totals_.reclaimable_bytes);
  const bool would_recover =
      Excess(protocol::kRoomToHold * kept_bytes_, room) <= totals_.reclaimable_bytes;
  if (would_recover && for_reads <= available) Release(unspared, for_reads, &HoldFloors::optional);
  if (for_copy <= available) Release(unspared, for_copy, &HoldFloors::optional);

  // Ending a member's hold frees nothing where a read holds the same log.
  std::erase_if(chunks, [](const Chunk& chunk) { return chunk.loss > Loss::kMembersCopyPages; });
  Release(chunks, for_members, &HoldFloors::members);

  // Writers let a commit wait, instead of refusing it, if this much more space would be enough.
  totals_.reclaimable_bytes += returning;
}

// Collection turns log into page versions, so it frees only the bytes that exceed those pages.
void LogLedger::Count(const std::vector<Log>& logs) {
  totals_ = {};
  for (auto& [volume, account] : accounts_) account.log_bytes = 0;
  uint64_t most = 0;
  for (const Log& log : logs) {
    totals_.log_bytes += log.bytes;
    totals_.reclaimable_bytes += Excess(log.bytes, log.page_bytes);
    const uint64_t bytes = accounts_.at(log.volume).log_bytes += log.bytes;
    if (bytes > most) totals_.largest_holder = log.volume;
    most = std::max(most, bytes);
  }
}

// Collected log is neither log nor free space until its files have gone. No hold may end for that
// space, and no commit may fail. It is estimated as the amount by which the log has recently shrunk
// more than the free space has grown.
uint64_t LogLedger::ReturningBytes(uint64_t room, Instant now) {
  levels_.push_back({now, room, totals_.reclaimable_bytes});
  while (now - levels_.front().at > kReturnTime) levels_.pop_front();
  uint64_t returning = 0;
  for (const Level& level : levels_) {
    const uint64_t collected = Excess(level.reclaimable_bytes, totals_.reclaimable_bytes);
    returning = std::max(returning, Excess(collected, Excess(room, level.room)));
  }
  return std::min(returning, UINT64_MAX - room);
}

// A chunk costs the dearest of the holds that begin below its end.
LogLedger::Loss LogLedger::LossOf(const Log& log, Lsn last_lsn) const {
  const protocol::HoldStarts& holds = accounts_.at(log.volume).question.holds;
  if (last_lsn <= log.released) return Loss::kNothing;
  if (last_lsn <= log.pgmrpl) return Loss::kMembersCopyPages;
  if (last_lsn > holds.final_from) return Loss::kFinal;
  return last_lsn > holds.work_from ? Loss::kWorkRestarts : Loss::kTimeTravel;
}

// Returns at least the cheapest `bytes`, if the volumes have that much durable log.
std::vector<LogLedger::Chunk> LogLedger::CheapestChunks(const std::vector<Log>& logs,
                                                        uint64_t bytes) const {
  if (bytes == 0) return {};
  std::map<VolumeId, std::vector<Chunk>> by_volume;
  for (const Log& log : logs) {
    for (const LogExtent::Prefix& piece : log.pieces(bytes, kept_bytes_ / kChunksPerKept)) {
      if (piece.last_lsn > accounts_.at(log.volume).question.vdl) break;
      by_volume[log.volume].push_back(
          {log.volume, piece.last_lsn, piece.bytes, LossOf(log, piece.last_lsn)});
    }
  }
  std::vector<Chunk> all;
  for (auto& [volume, chunks] : by_volume) {
    std::ranges::sort(chunks, {}, &Chunk::last_lsn);
    uint64_t rest = accounts_.at(volume).log_bytes;
    std::map<Loss, uint64_t> held;
    for (Chunk& chunk : chunks) {
      chunk.held_bytes = held.try_emplace(chunk.loss, rest).first->second;
      rest = Excess(rest, chunk.bytes);
      // Ending the hold of a quiet volume would cost as much as any other, and free next to
      // nothing.
      chunk.is_protected =
          chunk.loss != Loss::kNothing && rest < protocol::ProtectedLogBytes(kept_bytes_);
      all.push_back(chunk);
    }
  }
  // Among equal losses the largest hold goes first, so that the fewest holds end.
  std::ranges::stable_sort(all, {}, [](const Chunk& chunk) {
    return std::tuple(chunk.is_protected, chunk.loss, UINT64_MAX - chunk.held_bytes);
  });
  return all;
}

void LogLedger::Release(const std::vector<Chunk>& chunks, uint64_t bytes, Lsn HoldFloors::*floor) {
  for (auto chunk = chunks.begin(); chunk != chunks.end() && bytes > 0; ++chunk) {
    Lsn& lsn = accounts_.at(chunk->volume).floors.*floor;
    lsn = std::max(lsn, chunk->last_lsn);
    bytes = Excess(bytes, chunk->bytes);
  }
}

}  // namespace sextant::storage
