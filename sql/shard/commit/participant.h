// Participant is the part of one shard's writer in commits across shards and in cuts. Core.
//
// From a prepare until its outcome, the participant keeps the write lock, so the outcome is the
// next commit. It learns the outcome from the coordinator or from the home.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "absl/time/time.h"
#include "common/base/instant.h"
#include "sql/shard/commit/step.h"

namespace sextant::shard {

class Participant {
 public:
  // --- commits
  // The writer has opened the volume at `head`. `found`: that commit is a prepare.
  void Open(std::optional<Promise> found, Lsn head);
  // Precedes the append of a prepare, so that no cut sees that without its promise.
  void NotePrepare(Promise promise, Lsn head);
  // The append has failed.
  void Withdraw();
  // Ignored unless `id` is the commit that is prepared now.
  void Learn(CommitId id, bool is_committed);
  // The outcome was appended at `lsn`.
  void NoteFinished(Lsn lsn, Lsn vdl);

  bool is_open() const { return is_open_; }
  bool keeps_write_lock() const { return !is_open_ || promise().has_value(); }
  std::optional<Promise> promise() const;
  // Whether the prepared commit is to be applied. nullopt: not known, or there is none.
  std::optional<bool> verdict() const { return verdict_; }

  // --- reads
  // Whether a read must wait for the next outcome, because the home may have shown the commit.
  bool BlocksReads(Lsn vdl) const;
  // A read starts here or above.
  Lsn read_floor() const { return read_floor_; }

  // --- cuts
  // No reply shows anything above this LSN.
  Lsn Shown(Lsn vdl) const { return hold_.has_value() ? hold_->lsn : vdl; }
  // Keeps the shown LSN for about `time`, and returns the number of the hold. Cuts that overlap
  // share a hold, and do not prolong it beyond the longest of their times.
  uint64_t Hold(Lsn vdl, Instant now, absl::Duration time);
  void Release(uint64_t hold);
  void Expire(Instant now);
  std::optional<Instant> hold_until() const;
  std::optional<Promise> PromiseAt(Lsn lsn) const;
  // nullopt: not yet, or no longer known.
  std::optional<Lsn> OutcomeOf(CommitId id) const;

 private:
  static constexpr size_t kRemembered = 1024;

  struct Prepare {
    Promise promise;
    Lsn lsn;  // any commit at or above it includes the prepare
    std::optional<Lsn> outcome;
  };
  struct Held {
    Lsn lsn;
    Instant since, until;
    int cuts = 0;
  };

  bool is_open_ = false;
  std::deque<Prepare> prepares_;  // the newest last
  std::optional<bool> verdict_;
  Lsn read_floor_;
  std::optional<Held> hold_;
  uint64_t holds_ = 0;
};

}  // namespace sextant::shard
