// See append_load.h.
#include "bench/generators/append_load.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/base/text.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

// A failover takes a few seconds. A load gives up if nothing succeeds for this long.
constexpr absl::Duration kLongestOutage = absl::Seconds(30);
// Errors that come at once would otherwise take all of a core.
constexpr absl::Duration kPauseAfterError = absl::Milliseconds(10);

}  // namespace

client::VolumeOptions OptionsOfLoad(const BenchOptions& options) {
  const bool follows = options.follows_writer;
  return {.preference = follows ? client::Preference::kWriter : client::Preference::kOnly,
          .patience = follows ? kLongestOutage : absl::Seconds(5),
          .append_timeout = absl::Milliseconds(options.timeout_ms)};
}

std::string DrawValue(Prng* prng, size_t bytes) {
  std::string value(bytes, '\0');
  for (size_t i = 0; i < bytes; i += 8) {
    const uint64_t random = prng->Next();
    std::memcpy(value.data() + i, &random, std::min<size_t>(8, bytes - i));
  }
  return value;
}

AppendLoad::AppendLoad(std::vector<std::unique_ptr<AppendStream>> streams, BenchReport* report)
    : streams_(std::move(streams)),
      clients_(static_cast<size_t>(report->options.clients)),
      succeeded_at_(run::Now()),
      commits_(succeeded_at_, report),
      report_(*report) {
  std::lock_guard lock(mutex_);
  for (size_t i = 0; i < clients_.size(); ++i) {
    free_.emplace_back(&clients_[i])->stream = streams_[i % streams_.size()].get();
  }
  SendWhatIsDue();
}

AppendLoad::~AppendLoad() {
  std::unique_lock lock(mutex_);
  commits_.End(run::Now());
  lock.unlock();
  run::PollUntil(absl::Milliseconds(report_.options.timeout_ms), absl::Milliseconds(1), [this] {
    const std::lock_guard polling(mutex_);
    return is_broken_ || report_.options.is_interrupted() ||
           (free_.size() == clients_.size() && commits_.NextDue(run::Now()) == Instant::Max());
  });
  lock.lock();
  is_stopping_ = true;
  lock.unlock();
  timers_.Shutdown();
  for (const auto& stream : streams_) {
    const client::AppendTransport used = stream->transport();
    if (used == client::AppendTransport::kNone) continue;
    const char* const name = used == client::AppendTransport::kChannel ? "channel" : "grpc";
    report_.transport = report_.transport.empty() || report_.transport == name ? name : "mixed";
  }
  streams_.clear();
  for (const Client& client : clients_) {
    if (client.due.has_value()) commits_.Record(*client.due, run::Now(), DueCommits::kUnanswered);
  }
  commits_.Finish(run::Now());
}

void AppendLoad::SetMeasuring(bool begins) {
  std::lock_guard lock(mutex_);
  commits_.SetMeasuring(begins, run::Now());
}

void AppendLoad::SendWhatIsDue() {
  // This ends also if requests become due faster than they are sent, so that answers are read.
  const Instant now = run::Now();
  while (!free_.empty() && !is_stopping_ && !is_broken_) {
    if (const Instant due = commits_.NextDue(now); due > now) {
      if (due == Instant::Max() || std::exchange(has_timer_, true)) return;
      return After(due - run::Now(), [this] { has_timer_ = false; });
    }
    Client* const client = free_.front();
    free_.pop_front();
    client->due = commits_.Send(run::Now());
    client->stream->Send([this, client](const absl::Status& status) { Answered(client, status); });
  }
}

void AppendLoad::After(absl::Duration delay, std::function<void()> step) {
  timers_.After(delay, [this, step = std::move(step)] {
    std::lock_guard lock(mutex_);
    step();
    SendWhatIsDue();
  });
}

void AppendLoad::Answered(Client* client, const absl::Status& status) {
  std::lock_guard lock(mutex_);
  if (is_stopping_ && absl::IsCancelled(status)) return;  // it was never sent
  const Instant now = run::Now();
  ++answered_;
  commits_.Record(*std::exchange(client->due, std::nullopt), now,
                  status.ok() ? DueCommits::kCommitted : DueCommits::kFailed);
  if (!status.ok()) return Failed(client, status);
  succeeded_at_ = now;
  free_.push_back(client);
  SendWhatIsDue();
}

void AppendLoad::Failed(Client* client, const absl::Status& error) {
  report_.unknown += client::IsOutcomeUnknown(error) ? 1 : 0;
  if (report_.first_error.empty()) {
    report_.first_error =
        Text(View(error.message()), " (code ", static_cast<int>(error.code()), ")");
  }
  if (is_stopping_ || is_broken_) return;
  const bool has_lost_node = absl::IsUnavailable(error) || absl::IsFailedPrecondition(error);
  if (client->stream->EndsAt(error) || absl::IsUnauthenticated(error) ||
      (has_lost_node && !report_.options.follows_writer) ||
      run::Now() - succeeded_at_ >= kLongestOutage) {
    report_.ended_early = error;
    is_broken_ = true;
    return;
  }
  After(kPauseAfterError, [this, client] { free_.push_back(client); });
}

}  // namespace sextant::cli
