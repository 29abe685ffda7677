// What a storage node counts, for its metrics.
#pragma once

#include <atomic>
#include <cstdint>

namespace sextant::storage {

// Any thread may add to a counter or read it. A copy keeps the value that it had then.
class Counter {
 public:
  Counter() = default;
  Counter(const Counter& other) : value_(uint64_t{other}) {}
  void Add(uint64_t n = 1) { value_.fetch_add(n, std::memory_order_relaxed); }
  operator uint64_t() const { return value_.load(std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> value_{0};
};

struct StorageNodeCounters {  // since start; read without stopping anything
  Counter batches, records, batch_bytes;
  Counter commits;  // syncs
  Counter page_reads, page_read_errors, records_applied, pages_stored;
  Counter pages_copied;  // given to peers that are rebuilt
  Counter refused_fenced, refused_damaged, refused_no_space, refused_backlog;
  Counter collect_rounds, collect_failures;  // of the log
  Counter damaged_pages;                     // times that a stored version failed its checksum
  Counter damaged_batches;                   // of the log that could not be read any more
  Counter scrub_passes, scrub_bytes;
};

struct GossipCounters {  // since start
  Counter requests;      // to peers
  Counter failures;      // of them: unreachable, refused, or a damaged answer
  Counter records;       // fetched
  Counter pages;         // copied, for segments that are rebuilt
  Counter rebuilds;      // passes that came to their end
  Counter repaired_pages;
};

}  // namespace sextant::storage
