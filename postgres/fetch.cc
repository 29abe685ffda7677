// See fetch.h.
#include "postgres/fetch.h"

#include <fcntl.h>

#include <algorithm>
#include <filesystem>
#include <optional>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "postgres/stored_wal.h"

namespace sextant::postgres {
namespace {

absl::Status NotStored(const std::string& name) {
  return absl::NotFoundError(Text(name, " is not stored"));
}

absl::Status NothingNew(const std::string& name) {
  return absl::NotFoundError(Text("the standby has all of ", name, " already"));
}

// `own` is the standby's file of that name, or null. WAL after a fork is left out, so that no
// standby follows a timeline that was abandoned.
absl::StatusOr<std::string> FetchSegment(Store* store, const Stored& stored,
                                         const std::string& name, Timeline timeline, WalLsn start,
                                         const file::File* own) {
  const Generation& generation = stored.catalog.value().current();
  const WalChunk& last = stored.last.value();
  History history = HistoryOf(generation, last.timeline);
  history.back().end = last.end();
  while (!history.empty() && history.back().timeline != timeline) history.pop_back();
  if (history.empty()) return NotStored(name);
  const WalLsn end = std::min(start + generation.segment_bytes, history.back().end);
  if (end <= std::max(start, history.back().begin)) return NotStored(name);

  // PostgreSQL replaces its own file with the fetched one, and may have replayed more of its own.
  const auto check_is_new = [&](WalLsn lsn, const std::string& bytes) -> absl::Status {
    if (own == nullptr || bytes.find_first_not_of('\0') == std::string::npos)
      return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::string has, own->ReadAt(lsn - start, bytes.size()));
    return has == bytes ? NothingNew(name) : absl::OkStatus();
  };
  // A standby writes its file in order, so the last page decides, unless it is padding.
  const StoredWal wal(store, stored, generation);
  const WalLsn last_page = SegmentStart(end - 1, kWalPageBytes);
  ASSIGN_OR_RETURN(const std::string tail, wal.Bytes(history, last_page, end));
  RETURN_IF_ERROR(check_is_new(last_page, tail));
  ASSIGN_OR_RETURN(std::string content, wal.Bytes(history, start, end));
  if (content.empty()) return NotStored(name);
  RETURN_IF_ERROR(check_is_new(start, content));
  content.resize(generation.segment_bytes);
  return content;
}

}  // namespace

absl::Status Fetch(Store* store, const std::string& name, const std::string& path) {
  ASSIGN_OR_RETURN(const Stored stored, store->LoadExisting());
  const Generation& generation = stored.catalog.value().current();
  const std::optional<WalFile> wanted = ParseWalFileName(name, generation.segment_bytes);
  if (!wanted.has_value()) {
    return absl::InvalidArgumentError(Text("\"", name, "\" is not the name of a WAL file"));
  }
  if (!stored.last.has_value() || wanted->timeline > stored.last->timeline) return NotStored(name);
  const absl::StatusOr<file::File> own =
      file::File::Open(std::filesystem::path(path).replace_filename(name), O_RDONLY);
  if (!absl::IsNotFound(own.status())) RETURN_IF_ERROR(own.status());

  std::string content;
  if (wanted->segment.has_value()) {
    ASSIGN_OR_RETURN(content, FetchSegment(store, stored, name, wanted->timeline, *wanted->segment,
                                           own.ok() ? &*own : nullptr));
  } else {
    // Abandoned timelines have a file too, because PostgreSQL stops at the first missing one.
    if (wanted->timeline < 2) return NotStored(name);
    if (own.ok()) return NothingNew(name);
    content = HistoryFile(HistoryOf(generation, wanted->timeline));
  }
  ASSIGN_OR_RETURN(const file::File file, file::File::Open(path, O_WRONLY | O_CREAT | O_TRUNC));
  return file.Write(content);
}

}  // namespace sextant::postgres
