// Rebuild is a state machine: one segment gets the pages of its peers, since their log no longer
// reaches down to it. Core.
//
// docs/design/storage.md, "Rebuild". Gossip closes a gap from the peers' logs; where they have
// collected what is missing (ReadLog: OUT_OF_RANGE), their pages hold its effect. The machine asks
// one peer at a time for all pages in order of number; each reply gives them as of a read point of
// its own, the VDL that the peer was told. What it gives are true versions at or below a durable
// VDL, so they may be stored as they come and do no harm if the rebuild never ends. When the last
// one is there,
//
//   - the segment holds the effect of everything through S, the lowest `pg_lsn` of all replies:
//     a page that was copied earlier than S was reached has no record in between, or that record
//     lies above S, where the log goes on;
//   - but no version as of a read point below R, the highest of all replies, is promised.
//
// So its log may start at S with R as read floor (Segment::MoveLogStart), once the pages are
// flushed and each was read back (read_back.h): the peers' log that they stand in for is gone, a
// write that the disk lost would be found by nobody any more. If one is not there, all are copied
// anew. Gossip goes on from S. Should the peers' logs have left S behind meanwhile, another pass
// copies only what changed above S: it is shorter, and so the passes converge.
//
// What was written is kept in mind until then: 16 bytes a page.
//
// A segment that is dropped and made anew meanwhile (another incarnation) has none of the pages
// copied so far: the pass ends, and the next one begins with the first page.
//
// Invariants: S lies above the SCL that the pass began with; every page given to the shell is of
// the segment's group, as large as the volume's are, and not newer than the reply says.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/base/backoff.h"
#include "common/base/instant.h"
#include "common/base/prng.h"
#include "common/protocol/storage_messages.h"
#include "storage-node/segment/catch_up_meter.h"
#include "storage-node/segment/read_back.h"
#include "storage-node/segment/sources.h"

namespace sextant::storage {

struct RebuildOptions {
  // After all peers were asked in vain: doubles from the first to the last; jittered down to half.
  absl::Duration first_backoff = absl::Milliseconds(200);
  absl::Duration max_backoff = absl::Seconds(5);
  size_t pages_read_back_at_once = 512;
};

class Rebuild {
 public:
  struct Ask {
    quorum::Slot peer = 0;
    protocol::CopyPagesRequest request;
  };
  // All pages were stored: flush them, if `is_first`, and see that each of these is there
  // (ReadBackPage).
  struct ReadBack {
    bool is_first = true;
    std::vector<PageVersion> pages;
  };
  // All pages are there: move the start of the segment's log.
  struct Finish {
    IncarnationId incarnation;  // of which segment: one made anew since lacks the pages
    Lsn log_start;
    Lsn read_floor;
  };
  using Duty = std::variant<std::monostate, Ask, ReadBack, Finish>;

  Rebuild(RebuildOptions options, Prng prng) : options_(options), prng_(prng) {}

  // The log above the segment's SCL is no longer kept, or does not fit. No-op while it runs.
  void Start(const protocol::SegmentStatus& status, Instant now);
  bool is_running() const { return state_ != State::kIdle; }

  // What to do now, if anything, given what the segment says of itself. `peers` as of Gossip::Next.
  // One duty at a time: the next one comes after Copied, WasReadBack or Finished.
  Duty Next(const protocol::SegmentStatus& status, const std::vector<quorum::Slot>& peers,
            Instant now);
  // The answer to an Ask. OK: its pages must be stored (not synced) before they are read back;
  // otherwise nothing of it may be used.
  absl::Status Copied(const absl::StatusOr<protocol::CopyPagesReply>& reply, Instant now);
  // The pages from those of `ask` on were not stored. They are asked for again after a pause.
  void NotStored(const Ask& ask, Instant now);
  // What became of a ReadBack: OK, all of its pages are there; otherwise the pass begins anew.
  void WasReadBack(const absl::Status& status, Instant now);
  // What became of a Finish.
  void Finished(const absl::Status& status, Instant now);

  // After a Finish that succeeded: the copied versions, ascending, below which the segment may have
  // older ones that nothing needs any more.
  std::vector<PageVersion> TakeReplacing();

  // `peer` names nobody here: the caller knows the names.
  protocol::RebuildProgress progress() const { return progress_; }
  // Where the pages ended when the pass began. Page 0: no peer has said so.
  PageNo end() const { return end_; }
  // nullopt: the end is not known. The log above `log_start` is left too.
  std::optional<PagesLeft> pages_left() const;
  Lsn log_start() const { return log_start_.value_or(begun_.scl); }

 private:
  enum class State { kIdle, kCopying, kReadingBack, kFinishing };

  bool IsOver(const protocol::SegmentStatus& status) const;
  void BeginPass();
  Duty NextReadBack();
  absl::Status Check(const protocol::CopyPagesReply& reply) const;
  void Take(const protocol::CopyPagesReply& reply);
  void TryAnother(Instant now);

  RebuildOptions options_;
  Prng prng_;
  State state_ = State::kIdle;
  bool is_busy_ = false;  // a duty is being carried out
  Instant not_before_;

  // Of the pass.
  protocol::SegmentStatus begun_;  // what the segment said of itself
  protocol::CopyPagesRequest request_;
  std::optional<Lsn> log_start_;  // S; nothing before the first reply
  Lsn read_floor_;                // R
  PageNo end_;
  std::vector<PageVersion> written_;
  size_t read_back_ = 0;     // so many of them are there
  size_t reading_back_ = 0;  // and so many of the next are looked at
  protocol::RebuildProgress progress_;

  Sources sources_;
  size_t peer_count_ = 0;
  size_t in_vain_ = 0;
  Backoff backoff_{options_.first_backoff, options_.max_backoff};
};

}  // namespace sextant::storage
