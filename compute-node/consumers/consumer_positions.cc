// See consumer_positions.h.
#include "compute-node/consumers/consumer_positions.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace sextant::compute {
namespace {

// With more, the oldest goes early. Time travel keeps nearly all that it needs.
constexpr size_t kMaxLastFiles = 4096;
constexpr uint64_t kSpanBytes = 16 << 10;
constexpr absl::Duration kSpanTime = absl::Seconds(1);
constexpr int kSpanPrecision = 32;

}  // namespace

void ConsumerPositions::SetNamed(const std::vector<NamedConsumer>& stored, ConsumerPosition start) {
  const std::map<std::string, Named> known = std::exchange(named_, {});
  for (const NamedConsumer& consumer : stored) {
    Named& named = named_[consumer.name] = {consumer, consumer.position.sent};
    if (named.stored_sent == Lsn()) named.now.position = start;
    const auto old = known.find(consumer.name);
    if (old != known.end() && (named.stored_sent == old->second.stored_sent ||
                               named.stored_sent < old->second.now.position.sent)) {
      named.now.position = old->second.now.position;
    }
  }
  if (named_.empty()) spans_.clear();
}

void ConsumerPositions::Report(const std::string& name, Lsn file, ConsumerPosition position) {
  if (const auto named = named_.find(name); named != named_.end()) {
    named->second.now.position = position;
  }
  if (retain_ <= absl::ZeroDuration()) return;
  LastFile& last = last_files_[file];
  if (position.sent >= last.sent) last = {.sent = position.sent};
  if (last_files_.size() > kMaxLastFiles) last_files_.erase(last_files_.begin());
}

void ConsumerPositions::BeginLog(Lsn after) {
  spans_.clear();
  newest_ = last_write_ = after;
}

void ConsumerPositions::AddCommit(Lsn lsn, uint64_t bytes, std::optional<absl::Time> time,
                                  bool is_write) {
  if (is_write) last_write_ = lsn;
  if (has_named()) {
    for (auto it = spans_.rbegin(); time && it != spans_.rend() && it->time > *time; ++it) {
      it->time = *time;
    }
    if (spans_.empty() || bytes_ - spans_.back().bytes_before >= kSpanBytes ||
        (time && *time - spans_.back().time >= kSpanTime)) {
      spans_.push_back({.after = newest_,
                        .bytes_before = bytes_,
                        .time = time.value_or(absl::InfiniteFuture())});
    }
    spans_.back().last_write = last_write_;
    if (spans_.size() > 2 * merged_spans_) MergeSpans();
  }
  newest_ = lsn;
  bytes_ += bytes;
}

void ConsumerPositions::MergeSpans() {
  std::deque<Span> merged = {spans_.front()};
  for (size_t i = 1; i < spans_.size(); ++i) {
    const Span &first = merged.back(), &next = spans_[std::min(i + 1, spans_.size() - 1)];
    const bool is_small =
        next.bytes_before - first.bytes_before < (bytes_ - next.bytes_before) / kSpanPrecision &&
        next.time - first.time <= (spans_.back().time - next.time) / kSpanPrecision + kSpanTime;
    if (!is_small) merged.push_back(spans_[i]);
    merged.back().last_write = spans_[i].last_write;
  }
  spans_ = std::move(merged);
  merged_spans_ = spans_.size();
}

// A span that ends within the time is kept, and one that begins beyond the size is not.
Lsn ConsumerPositions::OldestWithin(const NamedConsumer& limits, absl::Time now) const {
  const auto young = std::ranges::partition_point(spans_, [&](const Span& span) {
    return now - span.time >
           limits.keep + (span.time <= pause_begin_ ? pause_ : absl::ZeroDuration());
  });
  const auto small = std::ranges::partition_point(
      spans_, [&](const Span& span) { return bytes_ - span.bytes_before > limits.max_bytes; });
  const auto first = std::max(small, young == spans_.begin() ? young : std::prev(young));
  return first == spans_.end() ? newest_ : first->after;
}

void ConsumerPositions::Expire(Lsn floor, absl::Time now, bool has_all) {
  for (auto& [file, last] : last_files_) {
    if (last.sent < last_write_ && !last.missed_at.has_value()) last.missed_at = now;
  }
  std::erase_if(last_files_, [&](const auto& file) {
    return now - file.second.missed_at.value_or(now) >= retain_ || file.second.sent < floor;
  });
  for (auto& [name, named] : named_) {
    Lsn& from = named.now.position.unconfirmed;
    from = std::max({from, floor, has_all ? OldestWithin(named.now, now) : Lsn()});
  }
  while (spans_.size() > 1 && spans_[1].after <= floor) spans_.pop_front();
}

std::optional<Lsn> ConsumerPositions::KeptFrom() const {
  std::optional<Lsn> from;
  if (!last_files_.empty()) from = last_files_.begin()->first;
  for (const auto& [name, named] : named_) {
    const Lsn own = named.now.position.unconfirmed;
    from = std::min(own, from.value_or(own));
  }
  return from;
}

std::map<std::string, Lsn> ConsumerPositions::NamedHolds(Lsn floor) const {
  std::map<std::string, Lsn> holds;
  if (!last_files_.empty()) holds[""] = last_files_.begin()->first;
  for (const auto& [name, named] : named_) {
    if (named.now.position.sent >= floor) holds[name] = named.now.position.unconfirmed;
  }
  return holds;
}

// Storing a position is a commit, which the consumer is sent. That alone must not count.
std::vector<NamedConsumer> ConsumerPositions::Unstored() const {
  std::vector<NamedConsumer> unstored;
  for (const auto& [name, named] : named_) {
    if (std::min(named.now.position.sent, last_write_) > named.stored_sent) {
      unstored.push_back(named.now);
    }
  }
  return unstored;
}

uint64_t ConsumerPositions::BytesAfter(Lsn lsn) const {
  if (spans_.empty() || lsn >= newest_) return 0;
  const auto later = std::ranges::upper_bound(spans_, lsn, {}, &Span::after);
  return bytes_ - (later == spans_.begin() ? later : std::prev(later))->bytes_before;
}

std::vector<ConsumerPositions::Status> ConsumerPositions::List(absl::Time now) const {
  std::vector<Status> list;
  for (const auto& [name, named] : named_) {
    const ConsumerPosition& position = named.now.position;
    list.push_back({.consumer = named.now, .kept_bytes = BytesAfter(position.unconfirmed)});
    const auto missed = std::ranges::upper_bound(spans_, position.sent, {}, &Span::last_write);
    if (missed == spans_.end()) continue;
    list.back().lag_bytes = BytesAfter(position.sent);
    list.back().lag = std::max(now - missed->time, absl::ZeroDuration());
  }
  return list;
}

}  // namespace sextant::compute
