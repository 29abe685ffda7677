// See delivery.h.
#include "shards/router/delivery.h"

#include <vector>

#include "shards/router/local_db.h"
#include "sql/shard/result_parts.h"

namespace sextant::shard {
namespace {

// How long the client of a killed session may take to accept the rows that precede its error.
constexpr absl::Duration kKillGrace = absl::Seconds(1);

void AddInParts(sql::Response whole, size_t max_rows, std::deque<sql::Response>* parts) {
  std::vector<sql::StatementResult> results;
  size_t rows = 0;
  size_t bytes = 0;
  for (sql::StatementResult& result : whole.results) {
    std::vector<sql::Row> all = std::exchange(result.rows, {});
    const bool goes_on = !whole.is_last && &result == &whole.results.back();
    for (sql::Row& row : all) {
      const bool is_last_of_whole = goes_on && &row == &all.back();
      bytes += BytesOf(row);
      result.rows.push_back(std::move(row));
      if ((++rows < max_rows && bytes < kBytesOfPart) || is_last_of_whole) continue;
      results.push_back(TakePart(&result));
      parts->push_back({.id = whole.id,
                        .results = std::exchange(results, {}),
                        .in_transaction = whole.in_transaction,
                        .settings = whole.settings});
      rows = bytes = 0;
    }
    results.push_back(std::move(result));
  }
  whole.results = std::move(results);
  parts->push_back(std::move(whole));
}

}  // namespace

void Delivery::Send(sql::Response response) {
  std::unique_lock lock(mutex_);
  has_last_ = response.is_last;
  if (!is_wanted_) {
    lock.unlock();
    if (response.is_last) Finish();
    return;
  }
  if (is_one_shot()) {
    parts_.push_back(std::move(response));
  } else {
    const size_t wanted = request_.max_rows_per_response;
    AddInParts(std::move(response), wanted > 0 ? wanted : kRowsOfPart, &parts_);
  }
  if (std::exchange(is_sending_, true)) return;
  lock.unlock();
  SendNext();
}

void Delivery::SendNext() {
  std::unique_lock lock(mutex_);
  sql::Response part = std::move(parts_.front());
  parts_.pop_front();
  if (parts_.empty()) changed_.notify_all();
  const std::shared_ptr<sql::ResponseSink> sink = sink_;
  lock.unlock();
  sink->Send(std::move(part),
             [self = shared_from_this()](bool is_wanted) { self->OnSent(is_wanted); });
}

void Delivery::OnSent(bool is_wanted) {
  std::unique_lock lock(mutex_);
  if (!is_wanted) {
    is_wanted_ = false;
    parts_.clear();
    changed_.notify_all();
  }
  is_sending_ = !parts_.empty();
  const bool goes_on = is_sending_, has_last = has_last_;
  lock.unlock();
  if (goes_on) {
    pool_.Post([self = shared_from_this()] { self->SendNext(); });
  } else if (has_last) {
    Finish();
  }
}

void Delivery::Finish() {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<sql::ResponseSink> sink = std::exchange(sink_, nullptr);
  const std::function<void()> finished = std::exchange(finished_, nullptr);
  lock.unlock();
  finished();
}

void Delivery::AbortIfSending() {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<sql::ResponseSink> sink = is_sending_ ? sink_ : nullptr;
  lock.unlock();
  if (sink != nullptr) sink->Abort();
}

absl::Status Delivery::AwaitClient(absl::Duration patience) {
  std::unique_lock lock(mutex_);
  const bool is_in_time =
      changed_.wait_for(lock, patience, [this] { return parts_.empty() || !why_stopped_.ok(); });
  if (!why_stopped_.ok() || (is_in_time && is_wanted_)) return why_stopped_;
  lock.unlock();
  if (!is_in_time) AbortIfSending();
  return absl::CancelledError("cancelled: the client takes no more rows");
}

void Delivery::Stop(const absl::Status& why, bool ends_session) {
  {
    const std::lock_guard lock(mutex_);
    why_stopped_ = why;
    changed_.notify_all();
    if (!ends_session || !is_sending_) return;
  }
  pool_.After(kKillGrace, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->AbortIfSending();
  });
}

}  // namespace sextant::shard
