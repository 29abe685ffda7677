// See segment.h. Where the log begins: what lies at or below is in page versions only.
#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"
#include "storage-node/segment/segment.h"

namespace sextant::storage {

Lsn Segment::read_floor() const {
  return std::max({told_.pgmrpl, log_.start(), state_.read_floor});
}

// No page can be made before the log reaches the read floor, which may be another group's LSN.
Lsn Segment::CollectLimit() const {
  const Lsn scl = log_.scl();
  const Lsn complete_through = scl >= told_.pg_lsn_at_vdl ? std::max(scl, told_.vdl) : scl;
  if (complete_through < state_.read_floor) return Lsn();
  return std::min({told_.pgmrpl, told_.held_by_all, told_.pg_lsn_at_vdl});
}

uint64_t Segment::BytesWorthARound(const CollectOptions& options) const {
  const uint64_t bytes =
      pages_.page_count() * state_.descriptor.geometry.page_bytes * options.log_per_page_byte;
  // Also keeps the product below from overflowing.
  if (bytes <= options.min_bytes) return options.min_bytes;
  return std::min(bytes, options.min_bytes * options.max_postponement);
}

uint64_t Segment::CollectBacklog(const CollectOptions& options) const {
  const uint64_t awaited = BytesWorthARound(options);
  if (extent_.bytes() <= awaited || MayLackWhatItHeld()) return 0;
  return std::max(extent_.Below(log_.LastAtOrBelow(CollectLimit())).bytes, awaited) - awaited;
}

std::optional<CollectPlan> Segment::PlanCollect(const CollectOptions& options) const {
  const Lsn limit = CollectLimit();
  // Pages that a rebuild copied are as of its read floor, and none can be made as of less: a round
  // takes in all that lies below, however much that is.
  const Lsn least = log_.LastAtOrBelow(state_.read_floor);
  const Lsn through = std::max(log_.LastAtOrBelow(limit, options.max_records), least);
  if (through > limit || through == log_.start() || log_start_due_.has_value() ||
      MayLackWhatItHeld()) {
    return std::nullopt;
  }
  // A round that max_records cuts short would not grow by waiting. It counts with those that
  // follow.
  const Lsn last = log_.LastAtOrBelow(limit);
  const uint64_t page_bytes = state_.descriptor.geometry.page_bytes;
  const uint64_t wanted = through == last ? BytesWorthARound(options) : options.min_bytes;
  const uint64_t frees =
      std::max<uint64_t>(std::min(wanted, options.enough_freed_bytes) / page_bytes, 1);
  if (!extent_.HoldsBelow(last, wanted) && !extent_.FreesBelow(last, frees)) return std::nullopt;
  const uint64_t most = std::max(options.max_bytes, wanted);
  const LogExtent::Prefix prefix = extent_.Below(through, most, page_bytes);
  const Lsn cut = log_.LastAtOrBelow(prefix.last_lsn);
  const bool is_cut = prefix.is_full && cut > std::max(log_.start(), least);
  const Lsn end = is_cut ? cut : through;
  return CollectPlan{.through = end, .pages = pages_.PagesThrough(end), .bytes = prefix.bytes};
}

absl::Status Segment::CheckLogStart(const LogStart& to) const {
  if (to.lsn < log_.start()) {
    return absl::OutOfRangeError(Text(Name(), ": the log starts at ", log_.start(),
                                      " already and cannot be moved to ", to.lsn));
  }
  if (to.lsn <= log_.end() && !log_.IsOfChain(to.lsn)) {
    return absl::AbortedError(
        Text(Name(), ": lsn ", to.lsn, " is not, or is no longer, in the chain"));
  }
  return absl::OkStatus();
}

void Segment::MoveLogStart(const LogStart& to, ReplyToken from) {
  absl::Status status = CheckLogStart(to);
  if (log_start_due_.has_value()) {
    status = absl::AbortedError(Text(Name(), ": its log start is being moved to ",
                                     log_start_due_->lsn, ": retry when that has finished"));
  }
  const bool is_there = to.lsn == state_.log_start && to.read_floor <= state_.read_floor;
  if (!status.ok() || is_there) {
    log_start_replies_.push_back({from, std::move(status)});
    return;
  }
  log_start_due_ = to;
  log_start_from_ = from;
}

// In a write of its own, after everything that was handed out and before anything that will be: it
// makes room, so it must go through where a write that appends does not (segment_store.h).
void Segment::HandOutLogStart(SegmentOutput* out) {
  // Asked again: a truncation may have taken it out of the chain since.
  if (absl::Status status = CheckLogStart(*log_start_due_); !status.ok()) {
    log_start_replies_.push_back({log_start_from_, std::move(status)});
    log_start_due_.reset();
    return;
  }
  PendingWrite& write =
      pending_.HandOut(PendingWrite{.state = state_, .log_start_from = log_start_from_});
  write.state->log_start = log_start_due_->lsn;
  write.state->read_floor = std::max(state_.read_floor, log_start_due_->read_floor);
  // Until what was lost has come again the positions themselves are the proof that it is missing.
  const bool is_healed = !MayLackWhatItHeld() || log_start_due_->lsn >= highest_stored_;
  if (is_healed) write.state->first_position = extent_.FirstNeeded(log_start_due_->lsn);
  write.state->healed.DropBefore(write.state->first_position);
  out->ticket = write.ticket;
  out->persist.states.push_back(*write.state);
  if (write.state->first_position > state_.first_position) {
    out->persist.log_drops.push_back({state_.segment, write.state->first_position});
  }
}

void Segment::ApplyLogStart() {
  log_.MoveStart(state_.log_start);
  pages_.DropThrough(state_.log_start);
  extent_.DropBefore(state_.first_position);
  LearnFromLogStart();
  log_start_replies_.push_back({log_start_from_, absl::OkStatus()});
  log_start_due_.reset();
}

// Only what is durable for the volume is made into pages for good. But pages that a mirror's
// segment copied may be another region's, which is further on: they say nothing of this one's VDL.
void Segment::LearnFromLogStart() {
  if (volume::IsMirror(state_.writer) && state_.log_start <= state_.read_floor) return;
  if (told_.vdl < state_.log_start) {
    told_.vdl = state_.log_start;
    told_.pg_lsn_at_vdl = state_.log_start;
  }
}

}  // namespace sextant::storage
