// RecordLog: the rules of one log: its fence, its positions, its trim point and its cursors. Core.
//
// Every change is harmless when it is repeated. The errors are those of proto/sextant/v1/log.proto.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "compute-node/records/format.h"
#include "compute-node/records/history.h"
#include "compute-node/records/log_space.h"
#include "compute-node/records/record_index.h"
#include "compute-node/records/time_index.h"

namespace sextant::records {

struct Cursor {
  std::string name;
  uint64_t position = 0;
};

// In a shared log, `term` is the id of a producer, and `position` counts that producer's records.
struct AppendRequest {
  uint64_t term = 0;
  uint64_t position = 0;
  std::span<const std::string_view> records;
  uint64_t trim_before = 0;  // also trims up to there, or up to the first cursor
  bool has_edits = false;    // pages change with it, so it cannot be completed in part
  uint64_t writer = 0;       // a random number of the volume's writer (history.h)
  int64_t time_us = 0;       // of the commit, by that writer's clock
};

class RecordLog {
 public:
  // `space` outlives the log.
  static absl::StatusOr<RecordLog> Load(LogSpace* space, Extent home);

  Extent home() const { return home_; }
  const Head& head() const { return head_; }
  // The page that changes with every append, trim and deletion.
  PageNo head_page() const { return space_->PageAt(AddressOf(home_)); }

  // False: an earlier attempt has appended all of it.
  absl::StatusOr<bool> Append(const AppendRequest& request);
  // Returns the id of a new producer of a shared log. It may replace the one that was idle longest.
  absl::StatusOr<uint64_t> AddProducer(uint64_t random);
  absl::Status Trim(uint64_t before, bool passes_cursors);
  // No position removes the cursor.
  absl::Status SetCursor(std::string_view name, std::optional<uint64_t> position);

  absl::StatusOr<std::vector<Cursor>> Cursors() const;
  TimeIndex time_index() const { return {space_, home_, head_.times}; }
  // A cursor that does not exist stands for the start.
  absl::StatusOr<uint64_t> PositionOf(std::string_view cursor) const;
  // ABORTED: the cursor is elsewhere.
  absl::Status CheckCursor(std::string_view cursor, uint64_t expected) const;
  // The cursor with the lowest position among those that are not trimmed.
  absl::StatusOr<std::optional<Cursor>> FirstCursor() const;
  absl::StatusOr<History> LoadHistory() const { return History::Load(space_, home_, head_); }
  // OUT_OF_RANGE: the position is trimmed, or beyond the end.
  absl::Status CheckHeld(uint64_t position) const;
  absl::StatusOr<RecordReader> ReadFrom(uint64_t position) const;
  // `mark` is one that a reader of this log has had.
  absl::StatusOr<RecordReader> ReadFrom(Mark mark) const;

  // --- for the catalog and for Reclaim
  absl::Status SetHead(const Head& head);
  // Has Reclaim look at this log.
  absl::Status AskForReclaim();

 private:
  RecordLog(LogSpace* space, Extent home, const Head& head)
      : space_(space), home_(home), head_(head) {}

  std::string Title() const;
  // Each returns how many records of the request an earlier attempt has appended.
  absl::StatusOr<uint64_t> AdmitLeader(const AppendRequest& request) const;
  absl::StatusOr<uint64_t> AdmitProducer(const AppendRequest& request);
  // Whether the records of the request that lie before the end are the ones that the log has.
  absl::Status CheckRepeated(const AppendRequest& request, uint64_t count) const;
  absl::Status AddRecords(const AppendRequest& request, std::span<const std::string_view> records);
  absl::Status MoveStart(uint64_t position);
  uint64_t CursorAddress(uint64_t slot) const;

  LogSpace* space_;
  Extent home_;
  Head head_;
};

}  // namespace sextant::records
