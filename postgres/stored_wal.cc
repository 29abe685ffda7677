// See stored_wal.h.
#include "postgres/stored_wal.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::postgres {
namespace {

constexpr uint64_t kFirstTailBytes = 64 << 10;

// Release 0.4.0 may have stored invalid WAL, so decoding begins again after an error.
void ExtendTail(WalLsn lsn, std::string_view bytes, uint64_t segment_bytes, WalTail* tail) {
  if (const size_t last = bytes.find_last_not_of('\0'); last != std::string_view::npos) {
    tail->content_end = lsn + last + 1;
  }
  const auto note = [tail](const WalRecord& record) {
    tail->whole_end = record.end;
    if (record.kind == WalRecord::kCommit) tail->commit = record;
    return true;
  };
  if (tail->decoder.lsn() != lsn) tail->decoder = WalDecoder(segment_bytes, lsn);
  while (!tail->decoder.Feed(bytes.substr(tail->decoder.lsn() - lsn), note).ok()) {
    tail->decoder = WalDecoder(segment_bytes, tail->decoder.lsn());
  }
}

}  // namespace

StoredWal::StoredWal(Store* store, const Stored& stored, const Generation& generation)
    : store_(store),
      segment_bytes_(generation.segment_bytes),
      end_(std::min(stored.wal_end, generation.wal_end)),
      begin_(std::min(end_, std::max(stored.wal_start, generation.wal_start))) {}

absl::StatusOr<uint64_t> StoredWal::Find(Timeline timeline, WalLsn lsn) const {
  uint64_t low = begin_, high = end_;
  // Most searches end near the end of the log, so the steps begin small there.
  for (uint64_t step = 1; low < high; step = std::min(step * 8, high)) {
    const uint64_t middle = high - std::min(step, (high - low + 1) / 2);
    ASSIGN_OR_RETURN(const WalChunk chunk, store_->ChunkAt(middle));
    if (std::pair(chunk.timeline, chunk.end()) <= std::pair(timeline, lsn)) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

absl::Status StoredWal::Read(const History& history, WalLsn from, WalLsn to,
                             const Take& take) const {
  WalLsn next = from;
  bool has_begun = false, goes_on = true;
  for (const Span& span : history) {
    const WalLsn limit = std::min(to, span.end);
    if (!goes_on || next >= limit) continue;
    const auto pass = [&](const WalChunk& chunk) -> absl::StatusOr<bool> {
      if (chunk.timeline != span.timeline) return false;
      if (has_begun && chunk.lsn > next) {
        // A replay that ends with a segment switch forks after padding that may not be stored.
        if (chunk.lsn != span.begin || chunk.lsn != SegmentEnd(next, segment_bytes_)) {
          return absl::DataLossError(Text("the stored WAL has a gap at ", LsnText(next)));
        }
        ASSIGN_OR_RETURN(goes_on, take(next, std::string(std::min(chunk.lsn, limit) - next, '\0')));
        next = chunk.lsn;
      }
      if (!goes_on || chunk.lsn >= limit) return false;
      const WalLsn first = std::max(next, chunk.lsn);
      next = std::min(limit, chunk.end());
      has_begun = true;
      const std::string_view bytes = chunk.bytes;
      ASSIGN_OR_RETURN(goes_on, take(first, bytes.substr(first - chunk.lsn, next - first)));
      return goes_on && next < limit;
    };
    ASSIGN_OR_RETURN(const uint64_t position, Find(span.timeline, next));
    RETURN_IF_ERROR(store_->ReadWal(position, end_, pass));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> StoredWal::Bytes(const History& history, WalLsn from, WalLsn to) const {
  std::string all;
  RETURN_IF_ERROR(Read(history, from, to, [&](WalLsn lsn, std::string_view bytes) {
    if (lsn == from + all.size()) all += bytes;
    return !all.empty();
  }));
  return all;
}

absl::Status StoredWal::Scan(const History& history, WalLsn from, WalLsn to,
                             const WalDecoder::Visit& visit) const {
  std::optional<WalDecoder> decoder;
  return Read(history, from - from % kWalPageBytes, to, [&](WalLsn lsn, std::string_view bytes) {
    if (!decoder.has_value()) decoder.emplace(segment_bytes_, lsn);
    return decoder->Feed(bytes, visit);
  });
}

absl::StatusOr<WalTail> StoredWal::TailAt(const History& history, WalLsn lsn,
                                          uint64_t commit_reach) const {
  for (uint64_t window = kFirstTailBytes;; window *= 4) {
    const WalLsn from = lsn - std::min(lsn, window);
    WalLsn first = UINT64_MAX;
    WalTail tail{WalDecoder(segment_bytes_, lsn)};
    RETURN_IF_ERROR(Read(history, from, lsn, [&](WalLsn at, std::string_view bytes) {
      first = std::min(first, at);
      ExtendTail(at, bytes, segment_bytes_, &tail);
      return true;
    }));
    const bool is_all = from == 0 || first > from;
    if (is_all || tail.commit.has_value() || (tail.whole_end != 0 && window >= commit_reach)) {
      return tail;
    }
  }
}

}  // namespace sextant::postgres
