// PageFile: a second, larger tier of the page cache in a local file.
//
// It holds the current versions of pages that the cache has evicted. Its index is in memory and the
// file has no name, so nothing outlives this object. PageCache keeps it current: it calls Forget
// before a page's next version can be read. Every failure is a miss, because the segments have
// each of these versions.
//
// Thread-safety: all methods from any thread. The lock is never held over I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "common/file/file.h"
#include "common/run/worker_pool.h"
#include "compute-node/pages/page_cache.h"

namespace sextant::compute {

class PageFile {
 public:
  // `file` is empty.
  PageFile(file::File file, const PageFileOptions& options);
  // Takes the file and the pages of one that is stopped. They may have missed changes, so nothing
  // is read or put before Resume.
  explicit PageFile(PageFile* former);
  void Resume();

  // `image` is durable, and the page's current version. It is written later, or dropped if the disk
  // is behind. All images have one size.
  void Put(PageNo page, PageRef image);
  void Forget(PageNo page);
  void Clear();

  // The version of `page` as of `at`, if it can be had without waiting for the disk.
  PageRef Get(PageNo page, Lsn at);
  // The same from the disk: `done` gets the version or null, on a thread of this object. False, and
  // `done` is not called: the file does not have that version, or too many reads wait.
  bool Load(PageNo page, Lsn at, std::function<void(PageRef)> done);
  // Finishes the reads and writes under way. Load is false afterwards.
  void Stop();

  PageFileCounters counters() const;

 private:
  struct Entry {
    Lsn lsn;
    PageRef unwritten;  // null: it is in `slot`
    uint32_t slot = 0;
    uint32_t crc = 0;
    bool was_used = false;
  };
  using Entries = absl::flat_hash_map<PageNo, Entry>;
  enum class Wait { kNo, kForDisk };

  PageRef Read(PageNo page, Lsn at, Wait wait);
  void WriteQueued();
  // Writes `page` if it still waits for that. Releases the lock meanwhile.
  void Write(PageNo page, std::unique_lock<std::mutex>& lock);

  // These need the lock.
  Entries::iterator Find(PageNo page, Lsn at);
  void Erase(Entries::iterator entry);
  // A free slot, or that of a page which was not read lately (CLOCK).
  uint32_t TakeSlot();
  void NoteError(const absl::Status& error);

  file::File file_;
  const PageFileOptions options_;

  mutable std::mutex mutex_;  // of what follows
  size_t page_bytes_ = 0;     // 0 until the first Put
  Entries entries_;
  std::vector<PageNo> slots_;  // the last page in each; the file grows by one slot at a time
  std::vector<uint32_t> free_slots_;
  uint32_t hand_ = 0;
  std::vector<PageNo> queue_;  // to be written
  bool is_writing_ = false;
  bool is_stopped_ = false;
  bool is_suspended_ = false;
  PageFileCounters counters_;

  run::WorkerPool pool_;  // last: its threads use the others
};

}  // namespace sextant::compute
