// See append_load.h.
#include "bench/generators/append_load.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/base/text.h"
#include "common/run/clock.h"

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
    : interval_(report->options.rate > 0 ? static_cast<int64_t>(1e9 / report->options.rate) : 0),
      streams_(std::move(streams)),
      clients_(static_cast<size_t>(report->options.clients)),
      due_(Clock::now()),
      succeeded_at_(run::Now()),
      second_end_(succeeded_at_ + absl::Seconds(1)),
      report_(*report) {
  std::lock_guard lock(mutex_);
  for (size_t i = 0; i < clients_.size(); ++i) {
    clients_[i].stream = streams_[i % streams_.size()].get();
    Want(&clients_[i], Clock::now());
  }
}

void AppendLoad::Stop() {
  {
    std::lock_guard lock(mutex_);
    if (!std::exchange(is_stopping_, true)) CloseSeconds();
  }
  timers_.Shutdown();
  for (const auto& stream : streams_) {
    const client::AppendTransport used = stream->transport();
    if (used == client::AppendTransport::kNone) continue;
    const char* const name = used == client::AppendTransport::kChannel ? "channel" : "grpc";
    report_.transport = report_.transport.empty() || report_.transport == name ? name : "mixed";
  }
  streams_.clear();
}

void AppendLoad::Want(Client* client, Clock::time_point now) {
  if (interval_ == Clock::duration::zero()) return Send(client, now);
  const Clock::time_point due = std::exchange(due_, due_ + interval_);
  if (due <= now) return Send(client, due);
  // A timer's own lateness is not counted.
  After(absl::FromChrono(due - now), [this, client] { Send(client, Clock::now()); });
}

void AppendLoad::After(absl::Duration delay, std::function<void()> step) {
  timers_.After(delay, [this, step = std::move(step)] {
    std::lock_guard lock(mutex_);
    if (!is_stopping_) step();
  });
}

void AppendLoad::Send(Client* client, Clock::time_point since) {
  client->start = since;
  client->stream->Send([this, client](const absl::Status& status) { Answered(client, status); });
}

void AppendLoad::Answered(Client* client, const absl::Status& status) {
  const Clock::time_point now = Clock::now();
  std::lock_guard lock(mutex_);
  if (is_stopping_ && absl::IsCancelled(status)) return;  // it was never sent
  ++answered_;
  if (!status.ok()) return Failed(client, status);
  const auto took_ns = static_cast<uint64_t>((now - client->start).count());
  if (is_measuring_) {
    ++report_.commits;
    report_.latency_ns.Record(took_ns);
  }
  if (is_stopping_ || is_broken_) return;
  succeeded_at_ = run::Now();
  if (succeeded_at_ >= second_end_) CloseSeconds();
  second_ns_.Record(took_ns);
  Want(client, now);
}

void AppendLoad::Failed(Client* client, const absl::Status& error) {
  ++report_.errors;
  report_.unknown += client::IsOutcomeUnknown(error) ? 1 : 0;
  if (report_.first_error.empty()) {
    report_.first_error =
        Text(View(error.message()), " (code ", static_cast<int>(error.code()), ")");
  }
  if (is_stopping_ || is_broken_) return;
  const bool has_lost_node = absl::IsUnavailable(error) || absl::IsFailedPrecondition(error);
  if (client->stream->EndsAtError() || absl::IsUnauthenticated(error) ||
      (has_lost_node && !report_.options.follows_writer) ||
      run::Now() - succeeded_at_ >= kLongestOutage) {
    report_.ended_early = error;
    is_broken_ = true;
    return;
  }
  After(kPauseAfterError, [this, client] { Want(client, Clock::now()); });
}

void AppendLoad::CloseSeconds() {
  for (const Instant now = run::Now(); second_end_ <= now;
       second_end_ = second_end_ + absl::Seconds(1)) {
    report_.timeline.push_back(
        {second_end_, second_ns_.count(), second_ns_.Percentile(0.5), second_ns_.Percentile(0.99)});
    second_ns_ = Histogram();
  }
}

}  // namespace sextant::cli
