// See database.h.
#include "client/extension/database.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"

namespace sextant::extension {
namespace {

// More ranges than these are not asked for at once: whoever reads so fast waits for them anyway.
constexpr size_t kMaxRanges = 4;
constexpr absl::Duration kPause = absl::Milliseconds(10);

}  // namespace

Database::Database(std::shared_ptr<PageSource> source, const DatabaseOptions& options)
    : source_(std::move(source)),
      options_(options),
      holds_(source_.get(), options.hold_after),
      cache_(options.cache_bytes) {}

Database::~Database() {
  {
    std::lock_guard lock(mutex_);
    is_over_ = true;
    changed_.notify_all();
  }
  if (thread_.joinable()) thread_.join();
}

absl::StatusOr<PageRef> Database::ReadNewest(uint64_t at_least) {
  ASSIGN_OR_RETURN(client::Page newest, source_->ReadNewest(0));
  const Instant give_up_at = run::Now() + options_.patience;
  while (newest.read_point < at_least) {
    // This node lags. It may show what was seen already, or another one does.
    absl::StatusOr<client::Page> seen = source_->ReadAt(0, at_least);
    if (seen.ok()) {
      newest = *std::move(seen);
    } else if (!absl::IsOutOfRange(seen.status()) || run::Now() >= give_up_at) {
      return seen.status();
    } else {
      run::Pause(kPause);
      ASSIGN_OR_RETURN(newest, source_->ReadNewest(0));
    }
  }
  return std::make_shared<const client::Page>(std::move(newest));
}

absl::StatusOr<PageRef> Database::Read(uint64_t page, uint64_t read_point) {
  {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return !IsUnderWay(page, read_point); });
    if (PageRef hit = cache_.Find(page, read_point)) return hit;
  }
  ASSIGN_OR_RETURN(client::Page read, source_->ReadAt(page, read_point));
  auto version = std::make_shared<const client::Page>(std::move(read));
  std::lock_guard lock(mutex_);
  cache_.Keep(page, version);
  return version;
}

bool Database::IsUnderWay(uint64_t page, uint64_t read_point) const {
  return std::ranges::any_of(ahead_, [&](const Range& range) {
    return range.read_point == read_point && page >= range.next && page < range.end;
  });
}

void Database::FetchAhead(uint64_t first, uint64_t count, uint64_t read_point) {
  std::lock_guard lock(mutex_);
  const uint64_t end = first + count;
  while (first < end && cache_.Find(first, read_point) != nullptr) ++first;
  if (first == end || !can_fetch_ahead_ || ahead_.size() >= kMaxRanges) return;
  ahead_.push_back({first, end, read_point});
  if (!thread_.joinable()) thread_ = run::Thread("sextant-fetch", [this] { RunAhead(); });
  changed_.notify_all();
}

void Database::StopFetchingAhead(Instant deadline) {
  std::unique_lock lock(mutex_);
  can_fetch_ahead_ = false;
  changed_.wait_until(lock, deadline, [this] { return ahead_.empty(); });
}

void Database::RunAhead() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return is_over_ || !ahead_.empty(); });
    if (is_over_) return;
    Range& range = ahead_.front();  // stays where it is until it is done
    const Range wanted = range;
    lock.unlock();
    const absl::Status status =
        source_->ReadRange(wanted.next, wanted.end - wanted.next, wanted.read_point,
                           [this, &range](uint64_t page, client::Page version) {
                             auto kept = std::make_shared<const client::Page>(std::move(version));
                             std::lock_guard taken(mutex_);
                             cache_.Keep(page, std::move(kept));
                             range.next = page + 1;
                             changed_.notify_all();
                           });
    lock.lock();
    // Whoever waits for a page that did not come reads it, and hears why.
    if (absl::IsUnimplemented(status)) can_fetch_ahead_ = false;
    ahead_.pop_front();
    changed_.notify_all();
  }
}

}  // namespace sextant::extension
