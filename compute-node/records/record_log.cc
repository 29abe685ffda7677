// See record_log.h.
#include "compute-node/records/record_log.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/raw/limits.h"

namespace sextant::records {

absl::StatusOr<RecordLog> RecordLog::Load(LogSpace* space, Extent home) {
  ASSIGN_OR_RETURN(const Head head, space->Load<Head>(AddressOf(home)));
  if (head.start.position > head.end.position || head.start.offset > head.end.offset ||
      head.cursor_count > raw::kMaxCursors || head.times.first > head.times.count) {
    return DamagedError("the head of a log");
  }
  return RecordLog(space, home, head);
}

std::string RecordLog::Title() const { return Text("log ", head_.name.view()); }

absl::Status RecordLog::SetHead(const Head& head) {
  head_ = head;
  return space_->Store(AddressOf(home_), head_);
}

absl::StatusOr<uint64_t> RecordLog::AdmitLeader(const AppendRequest& request) const {
  if (request.term != head_.term) {
    return absl::PermissionDeniedError(Text("term ", request.term, " of ", Title(),
                                            " is fenced: another writer has opened the log",
                                            " with term ", head_.term));
  }
  if (request.position > head_.end.position) {
    return absl::OutOfRangeError(Text(Title(), " ends at position ", head_.end.position,
                                      ", and this append is for position ", request.position,
                                      ": send the records before it first"));
  }
  const uint64_t repeated =
      std::min<uint64_t>(head_.end.position - request.position, request.records.size());
  RETURN_IF_ERROR(CheckRepeated(request, repeated));
  return repeated;
}

absl::StatusOr<bool> RecordLog::Append(const AppendRequest& request) {
  ASSIGN_OR_RETURN(const uint64_t repeated,
                   head_.is_shared != 0 ? AdmitProducer(request) : AdmitLeader(request));
  if (repeated == request.records.size()) return false;
  RETURN_IF_ERROR(AddRecords(request, request.records.subspan(repeated)));
  if (request.trim_before <= head_.start.position) return true;
  ASSIGN_OR_RETURN(const std::optional<Cursor> cursor, FirstCursor());
  const uint64_t limit = cursor.has_value() ? cursor->position : head_.end.position;
  RETURN_IF_ERROR(MoveStart(std::min(request.trim_before, limit)));
  return true;
}

// Only this term's writer can have appended from term_start on. So a record that is trimmed
// already counts as equal.
absl::Status RecordLog::CheckRepeated(const AppendRequest& request, uint64_t count) const {
  if (count == 0) return absl::OkStatus();
  const auto taken = [this](uint64_t position) {
    return absl::AlreadyExistsError(
        Text("position ", position, " of ", Title(),
             " has another record: open the log again to learn where it ends"));
  };
  const bool is_cut = request.has_edits && count < request.records.size();
  if (request.position < head_.term_start || is_cut) return taken(request.position);
  const uint64_t first = std::max(request.position, head_.start.position);
  ASSIGN_OR_RETURN(RecordReader reader, ReadFrom(first));
  std::string stored;
  for (uint64_t position = first; position < request.position + count; ++position) {
    RETURN_IF_ERROR(reader.Next(&stored));
    if (stored != request.records[position - request.position]) return taken(position);
  }
  return absl::OkStatus();
}

// All chunks are allocated before a byte is written, so that the source learns of all missing data
// pages at once.
absl::Status RecordLog::AddRecords(const AppendRequest& request,
                                   std::span<const std::string_view> records) {
  ChunkIndex index(space_, home_);
  Head head = head_;
  RETURN_IF_ERROR(History::Continue(space_, home_, request.writer, &head));
  std::string bytes;
  uint64_t chunks = ChunksOf(head.end.offset);
  for (const std::string_view record : records) {
    const Mark begin = head.end;
    PutSized(&bytes, record);
    head.end = {begin.position + 1, head_.end.offset + bytes.size()};
    for (; chunks < ChunksOf(head.end.offset); ++chunks) {
      if (chunks - head.first_chunk >= kMaxChunks) {
        return absl::ResourceExhaustedError(Text(Title(), " has reached 16 TiB: trim it"));
      }
      RETURN_IF_ERROR(index.Add(chunks, begin.offset == chunks * kExtentBytes ? begin : head.end));
    }
  }
  absl::Status written;
  for (uint64_t offset = head_.end.offset; offset < head.end.offset;) {
    const std::string_view piece = std::string_view(bytes).substr(
        offset - head_.end.offset, kExtentBytes - offset % kExtentBytes);
    ASSIGN_OR_RETURN(const uint64_t address, index.Locate(offset));
    written.Update(space_->Write(address, piece));
    offset += piece.size();
  }
  RETURN_IF_ERROR(written);
  TimeIndex times = time_index();
  RETURN_IF_ERROR(times.Add(head_.end.position, head.end.position, request.time_us));
  head.times = times.times();
  return SetHead(head);
}

absl::Status RecordLog::Trim(uint64_t before, bool passes_cursors) {
  if (before <= head_.start.position) return absl::OkStatus();
  RETURN_IF_ERROR(CheckHeld(before));
  ASSIGN_OR_RETURN(const std::optional<Cursor> cursor, FirstCursor());
  if (!passes_cursors && cursor.has_value() && cursor->position < before) {
    return absl::AbortedError(
        Text("cursor ", cursor->name, " of ", Title(), " is at position ", cursor->position,
             ", so its consumer would lose records: trim less, remove the cursor, or force it"));
  }
  return MoveStart(before);
}

absl::Status RecordLog::MoveStart(uint64_t position) {
  ASSIGN_OR_RETURN(const RecordReader reader, ReadFrom(position));
  Head head = head_;
  head.start = reader.mark();
  RETURN_IF_ERROR(SetHead(head));
  return head.start.offset / kExtentBytes > head.first_chunk ? AskForReclaim() : absl::OkStatus();
}

absl::Status RecordLog::AskForReclaim() {
  if (head_.awaits_reclaim != 0) return absl::OkStatus();
  ASSIGN_OR_RETURN(Directory directory, space_->LoadDirectory());
  Head head = head_;
  head.awaits_reclaim = 1;
  head.next_to_reclaim = std::exchange(directory.first_to_reclaim, home_);
  RETURN_IF_ERROR(space_->StoreDirectory(directory));
  return SetHead(head);
}

uint64_t RecordLog::CursorAddress(uint64_t slot) const {
  SEXTANT_CHECK(slot < raw::kMaxCursors) << slot;
  return AddressOf(home_) + kCursorsOffset + slot * sizeof(StoredCursor);
}

absl::StatusOr<std::vector<Cursor>> RecordLog::Cursors() const {
  space_->Prefetch(CursorAddress(0), head_.cursor_count * sizeof(StoredCursor));
  std::vector<Cursor> cursors;
  for (uint64_t slot = 0; slot < head_.cursor_count; ++slot) {
    ASSIGN_OR_RETURN(const StoredCursor stored, space_->Load<StoredCursor>(CursorAddress(slot)));
    cursors.push_back({std::string(stored.name.view()), stored.position});
  }
  return cursors;
}

absl::StatusOr<uint64_t> RecordLog::PositionOf(std::string_view cursor) const {
  RETURN_IF_ERROR(raw::CheckName("cursor", cursor));
  ASSIGN_OR_RETURN(const std::vector<Cursor> cursors, Cursors());
  const auto found = std::ranges::find(cursors, cursor, &Cursor::name);
  return found == cursors.end() ? head_.start.position : found->position;
}

absl::Status RecordLog::CheckCursor(std::string_view cursor, uint64_t expected) const {
  ASSIGN_OR_RETURN(const uint64_t position, PositionOf(cursor));
  if (position == expected) return absl::OkStatus();
  return absl::AbortedError(Text("cursor ", cursor, " of ", Title(), " is at position ", position,
                                 ", not ", expected, ": read from the cursor again"));
}

absl::StatusOr<std::optional<Cursor>> RecordLog::FirstCursor() const {
  ASSIGN_OR_RETURN(std::vector<Cursor> cursors, Cursors());
  std::erase_if(cursors, [this](const Cursor& c) { return c.position < head_.start.position; });
  if (cursors.empty()) return std::optional<Cursor>();
  return std::optional(*std::ranges::min_element(cursors, {}, &Cursor::position));
}

absl::Status RecordLog::SetCursor(std::string_view name, std::optional<uint64_t> position) {
  RETURN_IF_ERROR(raw::CheckName("cursor", name));
  ASSIGN_OR_RETURN(const std::vector<Cursor> cursors, Cursors());
  const uint64_t slot = std::ranges::find(cursors, name, &Cursor::name) - cursors.begin();
  Head head = head_;
  if (position.has_value()) {
    RETURN_IF_ERROR(CheckHeld(*position));
    if (slot == raw::kMaxCursors) {
      return absl::InvalidArgumentError(
          Text(Title(), " has ", raw::kMaxCursors, " cursors, which is the limit: remove one"));
    }
    head.cursor_count = std::max(head.cursor_count, slot + 1);
    RETURN_IF_ERROR(space_->Store(CursorAddress(slot), StoredCursor{*position, Name(name)}));
  } else if (slot < cursors.size()) {
    const StoredCursor last{cursors.back().position, Name(cursors.back().name)};
    --head.cursor_count;
    RETURN_IF_ERROR(space_->Store(CursorAddress(slot), last));
  }
  return SetHead(head);
}

absl::Status RecordLog::CheckHeld(uint64_t position) const {
  if (position < head_.start.position) {
    return absl::OutOfRangeError(Text("position ", position, " of ", Title(),
                                      " is trimmed: the log starts at ", head_.start.position));
  }
  if (position <= head_.end.position) return absl::OkStatus();
  return absl::OutOfRangeError(Text("position ", position, " is beyond the end of ", Title(),
                                    ", which is at ", head_.end.position));
}

absl::StatusOr<RecordReader> RecordLog::ReadFrom(uint64_t position) const {
  RETURN_IF_ERROR(CheckHeld(position));
  RecordReader reader(space_, home_, head_, head_.start);
  RETURN_IF_ERROR(reader.Seek(position));
  return reader;
}

absl::StatusOr<RecordReader> RecordLog::ReadFrom(Mark mark) const {
  RETURN_IF_ERROR(CheckHeld(mark.position));
  return RecordReader(space_, home_, head_, mark);
}

}  // namespace sextant::records
