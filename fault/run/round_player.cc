// See round_player.h.
#include "fault/run/round_player.h"

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "client/admin/status_client.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/poll.h"
#include "fault/cluster/fault_edge.h"
#include "fault/cluster/inflict.h"
#include "fault/cluster/operator_view.h"
#include "fault/cluster/zones.h"
#include "fault/load/clock.h"

namespace sextant::fault {
namespace {

// Once something is wrong, the rest is only looked at.
constexpr absl::Duration kLittlePatience = absl::Seconds(2);
constexpr absl::Duration kLookInterval = absl::Milliseconds(200);

void SleepUntil(Nanos at) { absl::SleepFor(absl::Nanoseconds(at - MonotonicNow())); }

}  // namespace

RoundPlayer::RoundPlayer(const Scenario& scenario, const RunOptions& options, Stage* stage,
                         LoadOptions load)
    : scenario_(scenario), options_(options), stage_(stage), load_(std::move(load)) {}

void RoundPlayer::Complain(std::string kind, std::string detail) {
  round_.anomalies.push_back({std::move(kind), std::move(detail)});
}

bool RoundPlayer::Await(absl::Duration timeout, const std::function<bool()>& is_done) {
  absl::Time next_look = absl::Now();
  for (run::Poll poll(timeout, absl::Milliseconds(10)); !is_done();) {
    if (absl::Now() >= next_look) {  // a process that has ended may be what it waits for
      CheckProcesses();
      next_look += kLookInterval;
    }
    if (!poll.Next()) return false;
  }
  return true;
}

void RoundPlayer::Expect(const char* kind, int64_t (Load::*counter)() const, int64_t more) {
  const int64_t target = (load_.*counter)() + more;
  if (Await(Patience(), [&] { return (load_.*counter)() >= target; })) return;
  Complain(kind, Text("not ", more, " more in ", absl::FormatDuration(Patience())));
}

void RoundPlayer::AwaitCommitsSince(Nanos since) {
  const absl::Duration left = options_.max_pause - absl::Nanoseconds(MonotonicNow() - since);
  size_t seen = 0;
  int64_t commits = 0;
  Await(round_.anomalies.empty() ? left : kLittlePatience, [&] {
    const std::vector<Sample> samples = load_.SamplesFrom(seen);
    seen += samples.size();
    commits += CommitsWithin(samples, since, kNever);
    return commits >= kCommitsDuringFault;
  });
}

void RoundPlayer::ExpectCollection() {
  // What an edge suffers has nothing to do with it, and its clients write little.
  if (stage_->is_binlog() || stage_->edge() != nullptr) return;
  // Segments look once a second.
  if (run::PollUntil(Patience(), absl::Milliseconds(100), [&] { return stage_->HasCollected(); }))
    return;
  Complain("log-not-collected", "no segment collects its log");
}

absl::Duration RoundPlayer::Patience() const {
  return round_.anomalies.empty() ? options_.patience : kLittlePatience;
}

void RoundPlayer::ExpectAllClients(uint64_t bytes) {
  if (steady_ == nullptr || !round_.anomalies.empty()) return;
  round_.checked.insert(Rule::kAllClientsCommit);
  round_.anomalies =
      steady_->AwaitCommits(bytes, options_.max_client_pause + kRoundTripsOfTakeover * round_trip_);
}

void RoundPlayer::ExpectPromises(const Step& step) {
  ExpectAllClients(scenario_.needs.small_disk_bytes);
  // Some may have been under way when the fault came: more than there are clients must follow.
  const int64_t more = options_.clients + 2;
  if (scenario_.promises.reads_go_on) {
    round_.checked.insert(Rule::kReadsGoOn);
    Expect("reads-stopped", &Load::reads, more);
  }
  if (scenario_.promises.writer_stays) round_.checked.insert(Rule::kWriterStays);
  if (scenario_.promises.ends_or_shows && step.fault != Fault::kSucceed) {
    liveness_->AwaitVerdict(more, Patience());
  }
  if (scenario_.promises.writer_stays && HighestEpoch() != first_epoch_) {
    Complain("needless-failover", Text("the epoch has risen during ", Describe(step)));
  }
}

uint64_t RoundPlayer::HighestEpoch() const {
  uint64_t epoch = 0;
  for (const auto& node : admin::AskComputeNodes(stage_->ComputeEndpoints(), options_.patience)) {
    if (node.ok()) epoch = std::max(epoch, node->epoch());
  }
  return epoch;
}

void RoundPlayer::CheckProcesses() {
  round_.checked.insert(Rule::kProcesses);
  for (std::string& end : stage_->UnexpectedEnds()) Complain("process-ended", std::move(end));
}

absl::Status RoundPlayer::DoMoment(const Plan& plan, const Moment& moment, bool can_commit) {
  const Step& step = plan[moment.step];
  const std::string what = Describe(step);
  if (moment.is_mend) {
    if (can_commit) AwaitCommitsSince(last_inflicted_);
    ExpectPromises(step);
  }
  live_->SetDoing(Text(moment.is_mend ? "ending: " : "", what));
  JournalEntry entry{MonotonicNow(), 0, what, moment.is_mend};
  const absl::Status done = moment.is_mend ? stage_->Mend(step) : stage_->Inflict(step);
  entry.ended = MonotonicNow();
  round_.journal.push_back(entry);
  RETURN_IF_ERROR(ErrorAbout(Text(moment.is_mend ? "mending " : "", what), done));
  if (moment.is_mend) {
    NotePeriod(inflicted_.at(moment.step), entry, can_commit);
  } else {
    inflicted_[moment.step] = entry;
    last_inflicted_ = entry.ended;
    round_.faults += static_cast<int>(step.targets.size());
    const absl::Status shown = AwaitShownInStatus(stage_->states().front(), step, Patience());
    if (!shown.ok()) Complain("looks-healthy", std::string(View(shown.message())));
  }
  if (std::optional<HistoryCut> cut = stage_->TakeCut()) load_.BeginHistory(*std::move(cut));
  CheckProcesses();
  return done;
}

void RoundPlayer::NotePeriod(const JournalEntry& fault, const JournalEntry& mend, bool can_commit) {
  if (scenario_.promises.commits_wait) {
    evidence_.must_wait.push_back({fault.what, fault.ended, mend.began});
  }
  if (can_commit) {
    // Commits from before the latest fault would not test the faults together.
    evidence_.must_commit.push_back({fault.what, last_inflicted_, mend.began});
  } else {
    evidence_.may_pause.push_back({fault.what, fault.began, mend.ended});
  }
}

absl::Status RoundPlayer::PlayFaults(const Topology& topology, const Plan& plan) {
  if (scenario_.promises.writer_stays) first_epoch_ = HighestEpoch();
  for (const Step& step : plan) {
    if (step.fault == Fault::kSlowLinks) round_trip_ = std::max(round_trip_, 2 * step.delay);
  }
  round_.struck = MonotonicNow();
  absl::Status status;
  absl::Duration at;
  for (size_t played = 0; const Moment& moment : MomentsOf(plan)) {
    // The plan's time stands still during a step, so that a slow takeover shortens no fault.
    absl::SleepFor(moment.at - at);
    at = moment.at;
    status = DoMoment(plan, moment, CanCommit(scenario_.needs, topology, plan, played++));
    if (!status.ok()) break;
  }
  round_.healed = MonotonicNow();
  return status;
}

absl::Status RoundPlayer::Play(int number, uint64_t seed) {
  round_.number = number;
  round_.seed = seed;
  Prng prng(seed);
  const Topology topology = stage_->topology();
  const Plan plan = scenario_.plan(topology, options_.duration * 0.4, &prng);
  round_.began = MonotonicNow();
  load_.Start();
  live_ = std::make_unique<LiveLine>(
      &load_, [states = stage_->states()] { return ZonesLine(states); }, options_.say);
  liveness_ = std::make_unique<LivenessWatch>(
      LivenessWatch::Sources{.progress = [this] { return load_.progress(); },
                             .volumes = [states = stage_->states()] { return states; },
                             .edge = stage_->edge() != nullptr ? stage_->edge()->metrics() : ""});
  Expect("no-commits", &Load::commits, options_.commits_before);
  ExpectCollection();
  SleepUntil(round_.began + absl::ToInt64Nanoseconds(options_.duration * 0.3));
  if (scenario_.promises.all_clients_commit) {
    const uint64_t row_bytes = scenario_.needs.small_disk_bytes > 0 ? 256 << 10 : 16;
    steady_ = std::make_unique<SteadyClients>(load_.options(), row_bytes);
    ExpectAllClients(/*bytes=*/0);  // The fault has to meet open sessions.
  }
  const absl::Status status = PlayFaults(topology, plan);
  if (status.ok()) {
    live_->SetDoing("after");
    Expect("commits-do-not-resume", &Load::commits, 10);
    SleepUntil(round_.healed + absl::ToInt64Nanoseconds(options_.duration * 0.3));
    ExpectAllClients(/*bytes=*/0);
  }
  if (steady_ != nullptr) {
    options_.say(
        "longest pause of a connected client: " +
        absl::FormatDuration(absl::Trunc(steady_->LongestPause(), absl::Milliseconds(100))));
  }
  steady_.reset();
  liveness_->Finish(&round_);
  load_.Stop();
  round_.ended = MonotonicNow();
  live_.reset();
  CheckProcesses();
  if (status.ok()) InspectAtRest();
  CheckRound(load_.record(), evidence_, options_.max_pause, &round_);
  if (evidence_.copies.ok()) CompareCopies();
  return status;
}

void RoundPlayer::InspectAtRest() {
  const absl::Status retired = stage_->RetireOldLeader();
  if (!retired.ok()) Complain("harness", retired.ToString());
  evidence_.copies = stage_->AwaitWhole(Patience(), /*idle=*/true);
  const auto all = load_.ReadAll(evidence_.copies.ok() ? Patience() : kLittlePatience);
  evidence_.last_read = all.status();
  checksum_ = all.value_or(0);
}

void RoundPlayer::CompareCopies() {
  round_.checked.insert(Rule::kCopies);
  run::Poll poll(Patience(), absl::Milliseconds(200));
  while (true) {
    const auto differences = stage_->CompareCopies();
    if (differences.ok()) {
      for (const std::string& line : *differences) Complain("digests", line);
      return;
    }
    // A member may still mend a damaged page, and rightly refuses to show it until then.
    if (!poll.Next()) return Complain("no-digests", differences.status().ToString());
  }
}

}  // namespace sextant::fault
