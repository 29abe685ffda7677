// See append_load.h.
#include "cli/bench/append_load.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/base/text.h"

namespace sextant::cli {

client::VolumeOptions OptionsOfLoad(const BenchOptions& options) {
  return {.preference = client::Preference::kOnly,
          .patience = absl::Seconds(5),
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

AppendLoad::AppendLoad(const BenchOptions& options,
                       std::vector<std::unique_ptr<AppendStream>> streams)
    : interval_(options.rate > 0 ? static_cast<int64_t>(1e9 / options.rate) : 0),
      streams_(std::move(streams)),
      clients_(static_cast<size_t>(options.clients)),
      due_(Clock::now()) {
  std::lock_guard lock(mutex_);
  for (size_t i = 0; i < clients_.size(); ++i) {
    clients_[i].stream = streams_[i % streams_.size()].get();
    Want(&clients_[i], Clock::now());
  }
}

const LoadResult& AppendLoad::Stop() {
  {
    std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  timers_.Shutdown();
  for (const auto& stream : streams_) {
    const client::AppendTransport used = stream->transport();
    if (used == client::AppendTransport::kNone) continue;
    const char* const name = used == client::AppendTransport::kChannel ? "channel" : "grpc";
    transport_ = transport_.empty() || transport_ == name ? name : "mixed";
  }
  streams_.clear();
  return result_;
}

void AppendLoad::Want(Client* client, Clock::time_point now) {
  if (interval_ == Clock::duration::zero()) return Send(client, now);
  const Clock::time_point due = std::exchange(due_, due_ + interval_);
  if (due <= now) return Send(client, due);
  timers_.After(absl::FromChrono(due - now), [this, client] {
    std::lock_guard lock(mutex_);
    if (!is_stopping_) Send(client, Clock::now());  // a timer's own lateness is not counted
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
  if (!status.ok()) {
    ++result_.errors;
    result_.unknown += client::IsOutcomeUnknown(status) ? 1 : 0;
    if (result_.first_error.empty()) {
      result_.first_error =
          Text(View(status.message()), " (code ", static_cast<int>(status.code()), ")");
    }
  } else if (is_measuring_) {
    ++result_.commits;
    result_.latency_ns.Record(static_cast<uint64_t>((now - client->start).count()));
  }
  ++answered_;
  if (is_stopping_ || is_broken_) return;
  if (!status.ok() && client->stream->IsFinal(status)) {
    result_.broken = status;
    is_broken_ = true;
    return;
  }
  Want(client, now);
}

}  // namespace sextant::cli
