// See activity.h.
#include "compute-node/server/activity.h"

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "common/base/utf8.h"
#include "common/run/clock.h"
#include "compute-node/server/status_changes.h"

namespace sextant::server {
namespace {

uint64_t Micros(absl::Duration time) {
  return static_cast<uint64_t>(std::max<int64_t>(absl::ToInt64Microseconds(time), 0));
}
double MillisAt(const Histogram& us, double fraction) {
  return static_cast<double>(us.Percentile(fraction)) / 1000;
}
uint64_t UnixMillis(absl::Time time) { return static_cast<uint64_t>(absl::ToUnixMillis(time)); }

template <typename Item>
void AddBounded(Item item, size_t most, std::deque<Item>* items) {
  items->push_back(std::move(item));
  if (items->size() > most) items->pop_front();
}

}  // namespace

void Activity::NoteCommit(absl::Duration took) {
  std::lock_guard lock(mutex_);
  commits_us_.Record(Micros(took));
}

void Activity::NoteLag(absl::Duration lag, uint64_t commits) {
  std::lock_guard lock(mutex_);
  lags_us_.Record(Micros(lag), commits);
}

void Activity::NoteEndedHold(const std::string& text) {
  v1::ClusterEvent event;
  event.set_kind("writer");
  event.set_text(text);
  event.set_is_trouble(true);
  std::lock_guard lock(mutex_);
  AddBounded(std::move(event), kEvents, &ended_holds_);
}

bool Activity::NeedsGroups() const {
  constexpr uint32_t kGroupsPerTick = 256;
  return ticks_without_groups_ >= last_status_.pg_count() / kGroupsPerTick;
}

void Activity::Tick(const v1::ComputeStatus& status, absl::Time now) {
  v1::ActivitySample sample;
  sample.set_at_ms(UnixMillis(now));
  sample.set_role(status.role());
  const uint64_t reads = statements_.reads();
  sample.set_reads(static_cast<uint32_t>(reads - std::exchange(last_reads_, reads)));
  std::vector<v1::ClusterEvent> events = ChangesBetween(last_status_, status);
  v1::ComputeStatus before = std::exchange(last_status_, status);
  const bool lacks_groups = status.pgs().empty() && status.pg_count() > 0;
  ticks_without_groups_ = lacks_groups ? ticks_without_groups_ + 1 : 0;
  if (lacks_groups && before.epoch() == status.epoch()) {
    last_status_.mutable_pgs()->Swap(before.mutable_pgs());
  }
  std::lock_guard lock(mutex_);
  sample.set_commits(static_cast<uint32_t>(commits_us_.count()));
  if (commits_us_.count() > 0) {
    sample.set_commit_p50_ms(MillisAt(commits_us_, 0.5));
    sample.set_commit_p99_ms(MillisAt(commits_us_, 0.99));
    commits_us_ = Histogram();
  }
  if (lags_us_.count() > 0) {
    sample.set_lag_p50_ms(MillisAt(lags_us_, 0.5));
    sample.set_lag_p99_ms(MillisAt(lags_us_, 0.99));
    lags_us_ = Histogram();
  }
  AddBounded(std::move(sample), kSamples, &samples_);
  std::ranges::move(std::exchange(ended_holds_, {}), std::back_inserter(events));
  for (v1::ClusterEvent& event : events) {
    event.set_at_ms(UnixMillis(now));
    AddBounded(std::move(event), kEvents, &events_);
  }
}

void Activity::Fill(uint64_t since_ms, v1::Activity* out) const {
  {
    std::lock_guard lock(mutex_);
    for (const v1::ActivitySample& sample : samples_) {
      if (sample.at_ms() > since_ms) *out->add_samples() = sample;
    }
    for (const v1::ClusterEvent& event : events_) {
      if (event.at_ms() > since_ms) *out->add_events() = event;
    }
  }
  const Instant now = run::Now();
  for (const sql::SlowStatement& slow : statements_.Slowest(now)) {
    v1::SlowStatement* row = out->add_statements();
    row->set_shape(slow.shape);
    row->set_runs(slow.runs);
    row->set_total_ms(absl::ToDoubleMilliseconds(slow.total));
    row->set_longest_ms(absl::ToDoubleMilliseconds(slow.longest));
    row->set_last_ms(UnixMillis(absl::Now() - (now - slow.last)));
    row->set_fetched_pages(slow.pages.fetched_pages);
    row->set_page_waits(slow.pages.waits);
  }
  FillContention(out);
}

void Activity::FillContention(v1::Activity* out) const {
  const sql::ContentionWatch::Totals totals = contention_.totals();
  v1::TransactionCounts* const counts = out->mutable_transactions();
  counts->set_concurrent(totals.concurrent);
  counts->set_replays(totals.replays);
  counts->set_conflicts(totals.conflicts);
  counts->set_lock_waits(totals.lock_waits);
  const Instant now = run::Now();
  for (const sql::ContendedStatement& statement : contention_.Statements(now)) {
    v1::ContendedStatement* const row = out->add_contended();
    row->set_shape(statement.shape);
    row->set_conflicts(statement.conflicts);
    row->set_lock_waits(statement.lock_waits);
    row->set_lock_wait_ms(absl::ToDoubleMilliseconds(statement.lock_wait_time));
    row->set_last_ms(UnixMillis(absl::Now() - (now - statement.last)));
  }
}

void AddLockWaits(const std::vector<sql::SessionInfo>& sessions, v1::Activity* out) {
  for (const sql::SessionInfo& session : sessions) {
    if (session.waits_for.empty()) continue;
    v1::LockWait* const wait = out->add_lock_waits();
    wait->set_session_id(session.client.session_id);
    for (const uint32_t holder : session.waits_for) wait->add_holders(holder);
    if (IsUtf8(session.statement)) wait->set_shape(session.statement);
    wait->set_seconds(absl::ToDoubleSeconds(session.time));
  }
}

}  // namespace sextant::server
