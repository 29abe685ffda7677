// See append_load.h.
#include "cli/bench/append_load.h"

#include <utility>

#include "common/base/text.h"

namespace sextant::cli {

AppendLoad::AppendLoad(const BenchOptions& options, MakeEdits make_edits)
    : make_edits_(std::move(make_edits)),
      interval_(options.rate > 0 ? static_cast<int64_t>(1e9 / options.rate) : 0),
      clients_(static_cast<size_t>(options.clients)),
      due_(Clock::now()) {
  // The counters of the report are those of one node, so the load does not follow another writer.
  const client::VolumeOptions of_volume{.preference = client::Preference::kOnly,
                                        .patience = absl::Seconds(5),
                                        .append_timeout = absl::Milliseconds(options.timeout_ms)};
  for (int i = 0; i < options.streams; ++i) {
    volumes_.push_back(std::make_unique<client::Volume>(std::vector{options.endpoint}, of_volume));
  }
  std::lock_guard lock(mutex_);
  for (size_t i = 0; i < clients_.size(); ++i) {
    clients_[i].volume = volumes_[i % volumes_.size()].get();
    Want(&clients_[i], Clock::now());
  }
}

const LoadResult& AppendLoad::Stop() {
  {
    std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  timers_.Shutdown();
  for (const auto& volume : volumes_) {
    const client::AppendTransport used = volume->append_transport();
    if (used == client::AppendTransport::kNone) continue;
    const char* const name = used == client::AppendTransport::kChannel ? "channel" : "grpc";
    transport_ = transport_.empty() || transport_ == name ? name : "mixed";
  }
  volumes_.clear();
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
  client->volume->AppendAsync(make_edits_(), [this, client](const absl::StatusOr<uint64_t>& lsn) {
    Answered(client, lsn.status());
  });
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
  if (absl::IsUnavailable(status) || absl::IsFailedPrecondition(status) ||
      absl::IsUnauthenticated(status)) {
    result_.broken = status;
    is_broken_ = true;
    return;
  }
  Want(client, now);
}

}  // namespace sextant::cli
