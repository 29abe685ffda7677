// See log_tail.h.
#include "compute-node/volume/log_tail.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/await.h"
#include "common/volume/region_claim.h"

namespace sextant::compute {
namespace {

constexpr uint64_t kPieceBytes = 1 << 20;

void AppendRecords(const AppendedMtr& mtr, VolumeEpoch epoch, std::vector<log::RedoRecord>* out) {
  Lsn prev = mtr.prev_lsn;
  for (size_t i = 0; i < mtr.changes.size(); ++i) {
    const page::PageChange& change = mtr.changes[i];
    log::RedoRecord record;
    record.header.lsn = mtr.first_lsn + i;
    record.header.prev_volume_lsn = std::exchange(prev, record.header.lsn);
    record.header.prev_page_lsn = change.base_lsn;
    record.header.page = change.page;
    record.header.epoch = epoch;
    record.header.is_cpl = record.header.lsn == mtr.commit_lsn;
    record.header.is_full_image = change.is_full_image;
    record.payload = change.payload;
    out->push_back(std::move(record));
  }
}

}  // namespace

absl::StatusOr<std::vector<log::RedoRecord>> LogTail::Next(absl::Duration wait) {
  RETURN_IF_ERROR(volume_.CheckOpen());
  if (!is_start_checked_) RETURN_IF_ERROR(CheckStart());
  if (volume_.vdl() <= position_) WaitForMore(wait);
  std::vector<log::RedoRecord> records;
  if (volume_.vdl() <= position_) return records;
  std::vector<std::shared_ptr<const AppendedMtr>> recent;
  if (!volume_.RecentRedo(position_, kPieceBytes, &recent)) {
    ASSIGN_OR_RETURN(records, FromSegments());
  } else {
    pieces_.clear();
    for (const auto& mtr : recent) AppendRecords(*mtr, volume_.epoch(), &records);
  }
  if (!records.empty()) position_ = records.back().header.lsn;
  return records;
}

absl::Status LogTail::BeginAtCommit() {
  RETURN_IF_ERROR(volume_.CheckOpen());
  RETURN_IF_ERROR(CheckStart());
  if (position_ == Lsn()) return absl::OkStatus();
  if (const absl::StatusOr<Lsn> commit = volume_.AsOfLsn(position_); commit.ok()) {
    position_ = *commit;
    return absl::OkStatus();
  }
  // The record at the position tells, unless the log is collected exactly through it.
  const auto records = LogTail(&volume_, Lsn(position_.value() - 1)).Next(absl::ZeroDuration());
  if (!records.ok())
    return absl::IsOutOfRange(records.status()) ? absl::OkStatus() : records.status();
  const bool is_inside = std::ranges::any_of(*records, [this](const log::RedoRecord& record) {
    return record.header.lsn == position_ && !record.header.is_cpl;
  });
  return is_inside ? NotACommit(position_) : absl::OkStatus();
}

// A consumer that has seen a lost commit must not get this region's log on top of it.
absl::Status LogTail::CheckStart() {
  ASSIGN_OR_RETURN(const protocol::VolumeClaim claim, volume_.Claim());
  VolumeEpoch before;
  for (const volume::Truncation& cut : claim.truncations) {
    const bool is_promotion = !volume::IsSameBlock(std::exchange(before, cut.epoch), cut.epoch);
    if (!is_promotion || position_ <= cut.vdl || position_ > cut.upper) continue;
    return absl::OutOfRangeError(
        Text("lsn ", position_, " is not in this log: the promotion with epoch ", cut.epoch,
             " kept the commits through lsn ", cut.vdl, ". Read the pages again"));
  }
  is_start_checked_ = true;
  return absl::OkStatus();
}

void LogTail::WaitForMore(absl::Duration wait) {
  run::Await([&](const auto& done) {
    volume_.WhenDurable(position_.Next(), wait, done);
  }).IgnoreError();
}

absl::StatusOr<std::vector<log::RedoRecord>> LogTail::FromSegments() {
  const Lsn through = volume_.vdl();
  // Asked after VDL: what is durable lies in groups that exist by now. Nothing of a group that was
  // added since the last time has been returned yet.
  while (pieces_.size() < volume_.geometry().pg_count) {
    pieces_.emplace_back().read_through = position_;
  }
  if (pieces_.size() > volume::kMaxSmallVolumeGroups) RETURN_IF_ERROR(SkipIdleGroups(through));
  std::vector<log::RedoRecord> merged;
  while (true) {
    // What every group has been read through can be put in order.
    const auto behind = std::ranges::min_element(pieces_, {}, &Piece::read_through);
    const Lsn complete = behind->read_through;
    for (Piece& piece : pieces_) {
      while (!piece.records.empty() && piece.records.front().header.lsn <= complete) {
        merged.push_back(std::move(piece.records.front()));
        piece.records.pop_front();
      }
    }
    std::sort(merged.begin(), merged.end(),
              [](const auto& a, const auto& b) { return a.header.lsn < b.header.lsn; });
    auto end = merged.end();
    while (end != merged.begin() && !std::prev(end)->header.is_cpl) --end;
    if (end != merged.begin()) {
      // The beginning of a mini-transaction that goes on goes back to where it came from.
      for (auto it = merged.end(); it != end;) {
        --it;
        const PgId pg = volume_.geometry().PgOf(it->header.page);
        pieces_[pg.value()].records.push_front(std::move(*it));
      }
      merged.erase(end, merged.end());
      RETURN_IF_ERROR(CheckChain(merged));
      return merged;
    }
    if (complete >= through) {
      return absl::OutOfRangeError(Text("the log above lsn ", position_, " is not held any more"));
    }
    RETURN_IF_ERROR(ReadMore(PgId(static_cast<uint32_t>(behind - pieces_.begin())), through));
  }
}

// Spares a large volume one read for each group that has no newer record.
absl::Status LogTail::SkipIdleGroups(Lsn through) {
  ASSIGN_OR_RETURN(const protocol::VolumeClaim claim, volume_.Claim());
  for (size_t pg = 0; pg < pieces_.size(); ++pg) {
    Lsn& read_through = pieces_[pg].read_through;
    if (claim.tails[pg] <= read_through) read_through = std::max(read_through, through);
  }
  return absl::OkStatus();
}

absl::Status LogTail::ReadMore(PgId pg, Lsn through) {
  Piece& piece = pieces_[pg.value()];
  ASSIGN_OR_RETURN(protocol::ReadLogReply reply,
                   volume_.ReadLog(pg, piece.read_through, through, kPieceBytes));
  if (reply.records.empty() && !reply.is_last) {
    return absl::DataLossError(Text("a segment of pg ", pg, " holds log above lsn ",
                                    piece.read_through, " and does not return it"));
  }
  piece.read_through = reply.is_last ? through : reply.records.back().header.lsn;
  for (log::RedoRecord& record : reply.records) piece.records.push_back(std::move(record));
  return absl::OkStatus();
}

absl::Status LogTail::CheckChain(const std::vector<log::RedoRecord>& records) const {
  if (records.front().header.prev_volume_lsn > position_) {
    return absl::OutOfRangeError(Text("the log from lsn ", position_, " to lsn ",
                                      records.front().header.prev_volume_lsn,
                                      " is not held any more"));
  }
  for (size_t i = 1; i < records.size(); ++i) {
    if (records[i].header.prev_volume_lsn == records[i - 1].header.lsn) continue;
    return absl::DataLossError(Text("the log has a gap: lsn ", records[i].header.lsn,
                                    " follows lsn ", records[i].header.prev_volume_lsn,
                                    ", found lsn ", records[i - 1].header.lsn));
  }
  return absl::OkStatus();
}

decltype(CacheWarmer::Plan::read_changes) ReadChangedPages(WriterVolume* volume, Lsn after,
                                                           Lsn through, uint64_t most_bytes) {
  // LogTail::Next may lose records with an error, so a retry begins a new tail.
  return [=, tail = std::optional<LogTail>(), bytes = uint64_t{0}](
             absl::flat_hash_set<PageNo>* changed) mutable -> absl::StatusOr<bool> {
    if (after == through) return true;
    if (bytes > most_bytes) return absl::OutOfRangeError("this node was too far behind");
    if (!tail) tail.emplace(volume, after);
    const absl::StatusOr<std::vector<log::RedoRecord>> records = tail->Next(absl::ZeroDuration());
    if (!records.ok()) tail.reset();
    RETURN_IF_ERROR(records.status());
    if (records->empty() || records->front().header.prev_volume_lsn != after) {
      return absl::OutOfRangeError(Text("the log does not continue lsn ", after));
    }
    for (const log::RedoRecord& record : *records) {
      changed->insert(record.header.page);
      bytes += record.payload.size();
    }
    after = tail->position();
    return after >= through;
  };
}

}  // namespace sextant::compute
