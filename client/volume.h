// Volume: the log service of a Sextant cluster, from C++: for engines that keep pages.
//
//   client::Volume volume({"10.0.0.1:7010", "10.0.0.2:7010"});    // any of its compute nodes
//   auto page = volume.ReadPage(7);
//   auto lsn = volume.Append({{.page = 7, .ranges = {{.offset = 0, .bytes = "new"}},
//                              .base_lsn = page->lsn}});
//   if (absl::IsAborted(lsn.status())) ...                // somebody else has changed the page
//   if (client::IsOutcomeUnknown(lsn.status())) ...       // look before repeating it
//
// It finds the writer, follows it when another node is promoted, and repeats what is safe to repeat
// and nothing else. Errors are told as in errors.h: unless the outcome is unknown, nothing was
// appended. docs/guides/engine.md is the manual.
//
// Thread-safety: all methods from any thread. What a Volume gives out may outlive it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/errors.h"
#include "client/options.h"
#include "client/volume_types.h"

namespace sextant::client {

class AppendPipe;
class VolumeCalls;

struct VolumeOptions {
  // Where pages are read; the log is appended to and followed at the writer in any case.
  Preference preference = Preference::kWriter;
  // How long a call may look for a node, and repeat what is safe.
  absl::Duration patience = absl::Seconds(30);
  // How long an append waits to be durable; then its outcome is unknown.
  absl::Duration append_timeout = absl::Seconds(10);
  // For backups and restores: all pages of a raw volume as they are stored, and not the engine's.
  bool is_physical = false;
};

// Keeps every page readable as of one moment until it is destroyed, also at the nodes that take the
// place of the one that gave it. From any thread.
class ReadPoint {
 public:
  virtual ~ReadPoint() = default;
  virtual uint64_t lsn() const = 0;
  // OUT_OF_RANGE: it was lost, since it is too old or no node was there for too long.
  virtual absl::Status status() const = 0;
};

// The log from one LSN on, as it grows. By one thread at a time, but for Cancel().
class LogTail {
 public:
  virtual ~LogTail() = default;
  // The next mini-transaction that is durable; waits for it. OUT_OF_RANGE: the log that far back is
  // no longer held, or the tail begins beyond its end.
  virtual absl::StatusOr<MiniTransaction> Next() = 0;
  // Ends the tail, and a call under way, with CANCELLED; from any thread.
  virtual void Cancel() = 0;
};

class Volume {
 public:
  // `endpoints`, HOST:PORT of at least one compute node; the others are learned from it.
  explicit Volume(std::vector<std::string> endpoints, const VolumeOptions& options = {});
  ~Volume();

  absl::StatusOr<VolumeFacts> Facts();

  // --- appending. Returns the commit LSN, which is a read point, once it is durable.
  // All edits or none. ABORTED: a page is not of its base_lsn any more. INVALID_ARGUMENT: no edits,
  // a page twice, or bytes outside of their page. RESOURCE_EXHAUSTED: too much for too long.
  absl::StatusOr<uint64_t> Append(std::vector<PageEdit> edits);
  // The same without waiting: any number may be under way. They take effect in the order of the
  // calls, and `done` is called once for each, in that order too, on another thread; it must not
  // block. What a node refuses is not repeated, so that nothing overtakes it: errors that are
  // retriable are the caller's to repeat.
  using Appended = std::function<void(absl::StatusOr<uint64_t> lsn)>;
  void AppendAsync(std::vector<PageEdit> edits, Appended done);
  // Frees the pages [first, first + count), in several mini-transactions. They contain zeros then,
  // and take almost no disk space. After an error, repeat the call.
  absl::Status Free(uint64_t first, uint64_t count);
  // What carried the latest append.
  AppendTransport append_transport() const;

  // --- reading. OUT_OF_RANGE: beyond the volume's end, or as of what is kept no longer.
  // The newest version, with everything that was appended through this object.
  absl::StatusOr<Page> ReadPage(uint64_t page);
  absl::StatusOr<Page> ReadPage(uint64_t page, const ReadPoint& at);
  // As of a commit's LSN, as long as it happens to be kept. A page's own LSN need not be one.
  absl::StatusOr<Page> ReadPage(uint64_t page, uint64_t read_point);
  // Finds the read point of a moment and holds it. OUT_OF_RANGE: too old, and what the oldest is;
  // or in the future.
  absl::StatusOr<std::unique_ptr<ReadPoint>> Hold(const Moment& moment = {});
  // Every page as of one moment, in order, to the end of the volume or until `take` returns false.
  // Returns the read point.
  using TakePage = std::function<bool(uint64_t page, std::string_view bytes)>;
  absl::StatusOr<uint64_t> Scan(const Moment& moment, const TakePage& take);
  // Up to `count` pages from `first` on, as of a read point, in one round trip; nothing is
  // repeated. Ends where `take` returns false, too.
  absl::Status ReadPages(uint64_t first, uint64_t count, uint64_t read_point, const TakePage& take);
  // The same for pages anywhere, in ascending order.
  absl::Status ReadListedPages(const std::vector<uint64_t>& pages, uint64_t read_point,
                               const TakePage& take);
  // The pages from `first` on that had been written at a read point, in order, until `take` returns
  // false. Pages that were never written cost nothing.
  using TakeWritten = std::function<bool(uint64_t number, const Page& page)>;
  absl::Status ScanWritten(uint64_t first, const ReadPoint& at, const TakeWritten& take);
  // The same without the pages that contain only zeros, as freed ones do.
  absl::Status ScanUsed(uint64_t first, const ReadPoint& at, const TakeWritten& take);
  // Only the numbers and LSNs of those pages.
  using TakeListed = std::function<bool(uint64_t number, uint64_t lsn)>;
  absl::Status ListPages(uint64_t first, const ReadPoint& at, const TakeListed& take);
  // What was appended after `lsn`, then live.
  std::unique_ptr<LogTail> Tail(uint64_t after_lsn);

 private:
  const std::shared_ptr<VolumeCalls> calls_;
  const std::unique_ptr<AppendPipe> pipe_;
};

}  // namespace sextant::client
