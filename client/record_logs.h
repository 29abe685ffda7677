// RecordLogs: the named logs of records in a raw volume, from C++.
//
//   client::RecordLogs logs({"10.0.0.1:7200", "10.0.0.2:7200"});  // any of its compute nodes
//   auto writer = logs.Open("orders");                            // fences earlier writers
//   auto position = (*writer)->Append({.records = {"one", "two"}});
//   auto reader = logs.Read("orders", {.position = 0, .follows = true});
//   auto batch = reader->Next();
//
// A position is the number of a record, from 0. Calls follow a failover, and are repeated until
// VolumeOptions::patience runs out. Errors are told as in errors.h. NOT_FOUND: there is no such
// log. INVALID_ARGUMENT: the volume is not raw. docs/guides/record-logs.md is the manual.
//
// Thread-safety: all methods from any thread. Writers and readers may outlive the object.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/volume.h"

namespace sextant::client {

// One mini-transaction: all of it takes effect, or none.
struct RecordAppend {
  // Each has at most 1 MiB. An append without records only checks that the term is not fenced.
  std::vector<std::string> records = {};
  std::vector<PageEdit> edits = {};
  uint64_t trim_before = 0;  // also trims the log up to there, or up to its first cursor
};

// Whether an append has failed because another writer has opened the log, or its user may no
// longer use the volume. Test it before IsOutcomeUnknown: after a failover both can be true.
inline bool IsFenced(const absl::Status& error) { return absl::IsPermissionDenied(error); }

// If a call has failed because a forced promotion or a restore has lost records that the caller has
// read: the position of the first lost record. Those before it are still in the log, or trimmed.
std::optional<uint64_t> DivergedAt(const absl::Status& error);

// The one writer of a log, until the next one opens it. The log always is a prefix of what the
// writer was given. So after an error, all later appends fail too. Unless it is fenced, open the
// log again with `replaces = term()`, and see where it ends. Thread-safe. The destructor waits for
// the appends that are under way.
//
// A producer of a shared log has the same interface. Its term is its id, and its positions count
// its own records from 0. After an error, join the log again. IsFenced: the log has forgotten it,
// or has lost its records.
class RecordWriter {
 public:
  virtual ~RecordWriter() = default;

  virtual uint64_t term() const = 0;
  // The position of the first record that was not trimmed when the log was opened.
  virtual uint64_t start() const = 0;
  // The position that the next record gets.
  virtual uint64_t end() const = 0;

  // Returns the position of its first record, once it is durable. Not from a callback.
  virtual absl::StatusOr<uint64_t> Append(const RecordAppend& append) = 0;
  // The same without waiting for the answer. `done` may be empty. It is called once for each append
  // and in their order, on another thread, and must not block. An append that is too large, or
  // follows an error, is refused inside the call. The call waits while 32 MiB are unanswered,
  // except in a callback.
  using Appended = std::function<void(absl::StatusOr<uint64_t> position)>;
  virtual void AppendAsync(const RecordAppend& append, Appended done) = 0;
  // Waits until no append is under way. Returns the first error, if there was one.
  virtual absl::Status Flush() = 0;
};

struct OpenOptions {
  // The term that the log must have, or 0 if it must not exist. Otherwise Open fails as IsFenced.
  std::optional<uint64_t> replaces = {};
};

struct RecordBatch {
  uint64_t position = 0;  // of the first record
  std::vector<std::string> records;
  uint64_t end = 0;  // of the log, as the node knew it
  // Identifies these records and all earlier ones. Keep it with any position up to their end.
  std::string history = {};
  // Of each record's commit. The records that release 0.4.0 has stored have none.
  std::vector<std::optional<absl::Time>> times = {};
};

struct ReadOptions {
  // At most one of `position`, `cursor`, `since` and `last`. None of them, or a cursor that does
  // not exist, is the start of the log.
  std::optional<uint64_t> position = {};
  std::string cursor = {};
  bool follows = false;                  // waits for new records at the end
  std::string history = {};              // that belongs to `position`
  std::optional<absl::Time> since = {};  // the first record of this time or later
  std::optional<uint64_t> last = {};     // so many records before the end
  // Follows the log, and Next returns no records when the log has had no new one for so long.
  std::optional<absl::Duration> timeout = {};
};

struct CursorOptions {
  std::string history = {};  // that belongs to the new position
  // ABORTED, unless the cursor is here. One that does not exist stands for the start of the log.
  std::optional<uint64_t> expected = {};
};

// By one thread at a time, except for Cancel.
class RecordReader {
 public:
  virtual ~RecordReader() = default;
  // The next records, all of which are durable. A reader that does not follow returns none at the
  // end. OUT_OF_RANGE: the position is trimmed or beyond the end, or see DivergedAt.
  virtual absl::StatusOr<RecordBatch> Next() = 0;
  // Ends a call that is under way, and all later ones, with CANCELLED.
  virtual void Cancel() = 0;
};

// The writer trims the records that are beyond either limit. Zero is no limit.
struct Retention {
  bool has_limit() const { return max_age > absl::ZeroDuration() || max_bytes > 0; }

  absl::Duration max_age = {};
  uint64_t max_bytes = 0;       // as LogFacts::bytes, to within 256 KiB
  bool passes_cursors = false;  // also trims records that a cursor has not passed
};

struct LogFacts {
  struct Cursor {
    std::string name;
    uint64_t position = 0;  // of the next record that its consumer wants
  };
  std::string name;
  uint64_t term = 0;
  uint64_t start = 0;
  uint64_t end = 0;
  uint64_t bytes = 0;           // of the records from start to end, with their lengths
  std::vector<Cursor> cursors;  // by name
  bool is_shared = false;
  Retention retention = {};
  std::string held_by = {};  // the cursor that keeps records beyond those limits, if there is one
};

class RecordLogs {
 public:
  // VolumeOptions::preference says where Read, Describe and List go. A reader may be behind.
  explicit RecordLogs(std::vector<std::string> endpoints, const VolumeOptions& options = {});

  // Creates the log if it is missing, and fences its earlier writers. ALREADY_EXISTS: it is shared.
  absl::StatusOr<std::unique_ptr<RecordWriter>> Open(const std::string& log,
                                                     const OpenOptions& options = {});
  // Creates the log as a shared one if it is missing, and returns one more producer.
  // ALREADY_EXISTS: the log is not shared.
  absl::StatusOr<std::unique_ptr<RecordWriter>> Join(const std::string& log);
  std::unique_ptr<RecordReader> Read(const std::string& log, const ReadOptions& options = {});
  // Discards the records before a position. OUT_OF_RANGE: it is beyond the end. ABORTED: a cursor
  // is before it, and `force` is false.
  absl::Status Trim(const std::string& log, uint64_t before, bool force = false);
  // OUT_OF_RANGE: the position is trimmed or beyond the end, or see DivergedAt.
  absl::Status SetCursor(const std::string& log, const std::string& cursor, uint64_t position,
                         const CursorOptions& options = {});
  absl::Status RemoveCursor(const std::string& log, const std::string& cursor);
  // Replaces all of the setting.
  absl::Status SetRetention(const std::string& log, const Retention& retention);
  // It is no error if there is no such log.
  absl::Status Delete(const std::string& log);

  absl::StatusOr<LogFacts> Describe(const std::string& log);
  // By name.
  absl::StatusOr<std::vector<LogFacts>> List();
  // What carried the latest append of its writers.
  AppendTransport append_transport() const;

 private:
  const std::shared_ptr<VolumeCalls> calls_;
};

}  // namespace sextant::client
