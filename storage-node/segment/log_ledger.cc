// See log_ledger.h.
#include "storage-node/segment/log_ledger.h"

#include <algorithm>
#include <iterator>

namespace sextant::storage {
namespace {

using protocol::HoldFloors;

// A plan visits every segment.
constexpr absl::Duration kPlanInterval = absl::Seconds(1),
                         kShortPlanInterval = absl::Milliseconds(100);
constexpr absl::Duration kQuestionLifetime = absl::Seconds(5);
// The files of collected log go within this time.
constexpr absl::Duration kReturnTime = absl::Seconds(5);
constexpr size_t kMaxVdlSamples = 256;
constexpr int kAgePrecision = 8;
constexpr uint64_t kPiecesPerKept = 32;

uint64_t Excess(uint64_t amount, uint64_t limit) { return amount - std::min(amount, limit); }

// The samples that stay are dense for recent log, and sparse for old log.
void ThinSamples(std::map<Lsn, Instant>* samples, Instant now) {
  for (auto sample = std::next(samples->begin()); std::next(sample) != samples->end();) {
    const Instant before = std::prev(sample)->second, after = std::next(sample)->second;
    sample =
        after - before < (now - after) / kAgePrecision ? samples->erase(sample) : std::next(sample);
  }
}

}  // namespace

void LogLedger::Asked(VolumeId volume, const protocol::RoomQuestion& question, Instant now) {
  Account& account = accounts_[volume];
  account.question = question;
  account.asked_at = now;
  account.durable_by.try_emplace(question.vdl, now);
  if (account.durable_by.size() > kMaxVdlSamples) ThinSamples(&account.durable_by, now);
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
  // The samples outlast a failover.
  std::erase_if(accounts_,
                [now](const auto& entry) { return now - entry.second.asked_at > absl::Hours(1); });
  const auto has_writer = [&](VolumeId volume) {
    return accounts_.contains(volume) && now - accounts_[volume].asked_at < kQuestionLifetime;
  };
  std::erase_if(logs, [&](const Log& log) { return !has_writer(log.volume); });
  Count(logs);
  const uint64_t returning = ReturningBytes(room, now), expected = room + returning;
  uint64_t for_commit = 0, for_copy = 0;
  for (auto& [volume, account] : accounts_) {
    account.floors = {};
    if (!has_writer(volume)) continue;
    for_commit = std::max(for_commit, Excess(account.question.wanted_for_commit, expected));
    for_copy = std::max(for_copy, Excess(account.question.wanted_for_copy, expected));
  }
  const auto budget = protocol::LogBudget::For(room, kept_bytes_);
  const uint64_t for_members = Excess(totals_.log_bytes, budget.for_members);
  const uint64_t for_reads = Excess(totals_.log_bytes, budget.for_reads);
  std::vector<Piece> pieces = OldestPieces(logs, std::max({for_members, for_commit, for_copy}));
  Release(pieces, for_members, &HoldFloors::members);
  Release(pieces, for_reads, &HoldFloors::reads);
  Release(pieces, for_commit, &HoldFloors::commit);

  // Commits go on without the rest, so holds end for it only if that is enough.
  std::erase_if(pieces, [this](const Piece& piece) {
    return piece.last_lsn > accounts_[piece.volume].question.spared_from;
  });
  uint64_t available = 0;
  for (const Piece& piece : pieces) available += piece.bytes;
  available = std::min(available, totals_.reclaimable_bytes);
  const bool would_recover =
      Excess(protocol::kRoomToHold * kept_bytes_, room) <= totals_.reclaimable_bytes;
  if (would_recover && for_reads <= available) Release(pieces, for_reads, &HoldFloors::optional);
  if (for_copy <= available) Release(pieces, for_copy, &HoldFloors::optional);
  totals_.reclaimable_bytes += returning;
}

void LogLedger::Count(const std::vector<Log>& logs) {
  totals_ = {};
  std::map<VolumeId, uint64_t> bytes;
  for (const Log& log : logs) {
    totals_.log_bytes += log.bytes;
    totals_.reclaimable_bytes += Excess(log.bytes, log.page_bytes);
    bytes[log.volume] += log.bytes;
    if (bytes[log.volume] > bytes[totals_.largest_holder]) totals_.largest_holder = log.volume;
  }
}

// Collected log is neither log nor room until its files have gone. No hold may end for that space,
// and no commit may fail.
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

std::vector<LogLedger::Piece> LogLedger::OldestPieces(const std::vector<Log>& logs,
                                                      uint64_t bytes) const {
  std::vector<Piece> pieces;
  if (bytes == 0) return pieces;
  for (const Log& log : logs) {
    const std::map<Lsn, Instant>& samples = accounts_.at(log.volume).durable_by;
    for (const LogExtent::Prefix& piece : log.pieces(bytes, kept_bytes_ / kPiecesPerKept)) {
      const auto sample = samples.lower_bound(piece.last_lsn);
      if (sample == samples.end()) break;
      const bool is_held = piece.last_lsn > log.released;
      pieces.push_back(
          {is_held ? sample->second : Instant::Min(), piece.last_lsn, log.volume, piece.bytes});
    }
  }
  std::sort(pieces.begin(), pieces.end());
  return pieces;
}

void LogLedger::Release(const std::vector<Piece>& pieces, uint64_t bytes, Lsn HoldFloors::*floor) {
  for (auto piece = pieces.begin(); piece != pieces.end() && bytes > 0; ++piece) {
    Lsn& lsn = accounts_[piece->volume].floors.*floor;
    lsn = std::max(lsn, piece->last_lsn);
    bytes = Excess(bytes, piece->bytes);
  }
}

}  // namespace sextant::storage
