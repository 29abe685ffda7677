// See participant.h.
#include "sql/shard/commit/participant.h"

#include <algorithm>

#include "common/base/check.h"

namespace sextant::shard {

void Participant::Open(std::optional<Promise> found, Lsn head) {
  SEXTANT_CHECK(!is_open_) << "the volume is opened twice";
  is_open_ = true;
  if (found.has_value()) prepares_.push_back({*found, head, std::nullopt});
}

void Participant::NotePrepare(Promise promise, Lsn head) {
  SEXTANT_CHECK(!keeps_write_lock()) << "a prepare without the write lock";
  prepares_.push_back({promise, Lsn(head.value() + 1), std::nullopt});
}

void Participant::Withdraw() {
  SEXTANT_CHECK(promise().has_value()) << "no prepare is under way";
  prepares_.pop_back();
  verdict_.reset();
}

void Participant::Learn(CommitId id, bool is_committed) {
  const std::optional<Promise> prepared = promise();
  if (!prepared.has_value() || prepared->id != id) return;
  if (!verdict_.has_value()) verdict_ = is_committed;
}

void Participant::NoteFinished(Lsn lsn, Lsn vdl) {
  SEXTANT_CHECK(verdict_.has_value()) << "an outcome without a verdict";
  SEXTANT_CHECK(lsn >= prepares_.back().lsn) << "an outcome before its prepare";
  verdict_.reset();
  prepares_.back().outcome = lsn;
  read_floor_ = lsn;
  while (prepares_.size() > kRemembered && prepares_.front().outcome <= Shown(vdl)) {
    prepares_.pop_front();
  }
}

std::optional<Promise> Participant::promise() const {
  if (prepares_.empty() || prepares_.back().outcome.has_value()) return std::nullopt;
  return prepares_.back().promise;
}

// The home decides only after the prepare is durable. A read that comes earlier precedes the
// commit.
bool Participant::BlocksReads(Lsn vdl) const {
  return !is_open_ || (promise().has_value() && prepares_.back().lsn <= vdl);
}

uint64_t Participant::Hold(Lsn vdl, Instant now, absl::Duration time) {
  if (!hold_.has_value()) {
    hold_ = {.lsn = vdl, .since = now, .until = now};
    ++holds_;
  }
  hold_->until = std::max(hold_->until, hold_->since + time);
  ++hold_->cuts;
  return holds_;
}

void Participant::Release(uint64_t hold) {
  if (hold_.has_value() && hold == holds_ && --hold_->cuts == 0) hold_.reset();
}

void Participant::Expire(Instant now) {
  if (hold_.has_value() && hold_->until <= now) hold_.reset();
}

std::optional<Instant> Participant::hold_until() const {
  return hold_.has_value() ? std::optional(hold_->until) : std::nullopt;
}

std::optional<Promise> Participant::PromiseAt(Lsn lsn) const {
  for (auto prepare = prepares_.rbegin(); prepare != prepares_.rend(); ++prepare) {
    if (prepare->lsn > lsn) continue;
    if (prepare->outcome.has_value() && *prepare->outcome <= lsn) break;
    return prepare->promise;
  }
  return std::nullopt;
}

std::optional<Lsn> Participant::OutcomeOf(CommitId id) const {
  for (auto prepare = prepares_.rbegin(); prepare != prepares_.rend(); ++prepare) {
    if (prepare->promise.id == id) return prepare->outcome;
  }
  return std::nullopt;
}

}  // namespace sextant::shard
