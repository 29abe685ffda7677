// The write side of VolumeFile: the overlay's life from xLock(RESERVED) to its commit or its end.
//
// What may fail, fails in FCNTL_SYNC: there SQLite rolls back cleanly, and BUSY even leaves the
// transaction open for another COMMIT. In COMMIT_PHASETWO only IOERR and FULL are safe: after any
// other code SQLite would go on to show the pages of a commit that never was. A staged commit runs
// there, because SQLite has nothing left to do then that could fail after the switch.
#include <sqlite3.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "compute-node/sql/guards/raw_rules.h"
#include "compute-node/sql/space/free_list.h"
#include "compute-node/sql/space/growth_guard.h"
#include "compute-node/sql/space/space_check.h"
#include "compute-node/sql/volume_file.h"
#include "sql/changes/schema_note.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

// RESOURCE_EXHAUSTED keeps the transaction for a later COMMIT; everything else rolls back.
int AppendErrorCode(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kResourceExhausted:
      return SQLITE_BUSY;
    case absl::StatusCode::kOutOfRange:
    case absl::StatusCode::kInvalidArgument:
      return SQLITE_FULL;
    default:
      return SQLITE_IOERR_WRITE;
  }
}

// Returns the end of the window.
PageNo PrefetchWindowFrom(compute::PageVolume& volume, const compute::ReadView& view, PageNo first,
                          PageNo limit) {
  const PageNo end = std::min(limit, first + volume.PrefetchWindow());
  std::vector<PageNo> pages;
  for (PageNo page = first; page < end; page = page.Next()) pages.push_back(page);
  volume.Prefetch(view, pages);
  return end;
}

}  // namespace

int VolumeFile::CheckMayCommit() {
  if (!holds_write_lock_) {
    return Fail(SQLITE_BUSY, absl::AbortedError("this connection does not hold the write lock"));
  }
  if (volume_.head() > read_point_) {
    return Fail(SQLITE_BUSY_SNAPSHOT,
                absl::AbortedError(Text(
                    "other transactions have committed since this transaction's snapshot at LSN ",
                    read_point_, ": roll back and start over with BEGIN")));
  }
  if (!vfs_->TryBecomeWriter(this)) {
    return Fail(SQLITE_BUSY, absl::AbortedError("another connection is writing"));
  }
  return SQLITE_OK;
}

int VolumeFile::BecomeWriter() {
  int64_t bytes = 0;
  if (const int rc = Size(&bytes); rc != SQLITE_OK) return rc;
  if (!writes_privately_) {
    if (const int rc = CheckMayCommit(); rc != SQLITE_OK) return rc;
  }
  overlay_.Open(static_cast<uint64_t>(bytes) / page_bytes_);
  if (view_ != nullptr) vfs_->PrefetchBeyond(*view_, overlay_.size_pages());
  return SQLITE_OK;
}

void VolumeFile::EndWrite() {
  // Never show a counter again that the pager wrote into a page one which was not published.
  if (const std::string* page_one = overlay_.Find(kPageOne); page_one != nullptr) {
    counter_ = ReadBigEndian32(page_one->data() + kChangeCounterOffset) + 1;
  }
  overlay_.Drop();
  schema_edits_.clear();
  note_page_ = std::nullopt;
  may_stage_ = true;
  if (std::exchange(is_in_large_commit_, false)) progress().EndLargeCommit();
  vfs_->StopWriting(this);
}

int VolumeFile::Write(const char* from, int bytes, int64_t offset) {
  if (!overlay_.is_open() || bytes != static_cast<int>(page_bytes_) || offset % page_bytes_ != 0) {
    return Fail(SQLITE_IOERR_WRITE,
                absl::InternalError(Text("unexpected write of ", bytes, " bytes at ", offset)));
  }
  reader_.CountWork(1);
  const PageNo page(static_cast<uint64_t>(offset) / page_bytes_);
  const uint64_t pages_before = overlay_.page_count();
  if (const int rc = overlay_.Put(page, std::string_view(from, bytes)); rc != SQLITE_OK) return rc;
  progress().Advance(page_bytes_);
  const uint64_t pages = overlay_.page_count();
  if (!overlay_.is_large() || pages == pages_before ||
      pages % std::max<uint64_t>(overlay_.limits().large_bytes() / page_bytes_, 1) != 0) {
    return SQLITE_OK;
  }
  // Only the added pages count, because the transaction may still free the others.
  const uint64_t end = overlay_.size_pages();
  const uint64_t added = end - std::min(end, DatabasePages(page_one_->bytes));
  absl::Status fits = CheckSpace(
      volume_, {.written_pages = added, .database_pages = end, .use = compute::RoomUse::kGrows});
  return fits.ok() ? SQLITE_OK : Fail(SQLITE_FULL, std::move(fits));
}

int VolumeFile::Truncate(int64_t bytes) {
  if (!overlay_.is_open()) return SQLITE_OK;
  overlay_.Truncate((static_cast<uint64_t>(bytes) + page_bytes_ - 1) / page_bytes_);
  return SQLITE_OK;
}

// SQLite does not write a page that it adds and frees in one transaction, but may do so later. Only
// such pages have to be read here.
int VolumeFile::CheckGrowth(const compute::ReadView& head) {
  const compute::PageRef before = overlay_.BaseOf(kPageOne);
  if (before == nullptr) return SQLITE_OK;
  const PageNo begin(std::max<uint64_t>(DatabasePages(before->bytes), 1));
  const PageNo end(DatabasePages(*overlay_.Find(kPageOne)));
  // A new database would take the place of the one that is being imported.
  if (end > kPageOne && !IsSqliteDatabase(before->bytes)) {
    if (const int rc = CheckIsComplete(); rc != SQLITE_OK) return rc;
  }
  if (end <= begin) return SQLITE_OK;
  const uint64_t volume_pages = volume_.geometry().PageCount();
  const GrowthGuard guard(*before, volume_pages, is_shard_);
  const PageNo last = std::min(end, PageNo(volume_pages));
  for (PageNo page = begin, prefetched = begin; page < last; page = page.Next()) {
    absl::StatusOr<compute::PageRef> base = overlay_.BaseOf(page);
    if (*base == nullptr) {
      if (page == LockBytePage(page_bytes_)) continue;
      if (prefetched <= page) prefetched = PrefetchWindowFrom(volume_, head, page, last);
      base = reader_.Read(*view_, page);
    }
    if (!base.ok()) return Fail(SQLITE_IOERR_READ, base.status());
    if (guard.IsForeign(page, **base)) return Fail(SQLITE_FULL, WouldOverwrite(page));
  }
  return SQLITE_OK;
}

// If no page has room for the edits, an empty note still says that nothing was renamed.
int VolumeFile::WriteSchemaNote() {
  // Beyond this, the number of a page could make an overflow page look like a leaf.
  constexpr uint64_t kMaxPages = uint64_t{0x0d} << 24;
  const std::string* const written = overlay_.Find(kPageOne);
  if (written == nullptr || changes::SchemaVersionOf(*written) == schema_version() || is_raw()) {
    return SQLITE_OK;
  }
  SchemaEdits edits;
  bool renames = false;
  for (const auto& [version, edit] : schema_edits_) {
    if (edit == Altered(edit.table)) continue;
    edits.push_back(edit);
    renames |= !edit.new_name.empty();
  }
  std::string note = changes::EncodeEdits(edits);
  std::optional<size_t> offset;
  const auto found = overlay_.FindIf([&](PageNo page, std::string_view bytes) {
    if (page != kPageOne && overlay_.size_pages() >= kMaxPages) return false;
    return (offset = changes::FindUnusedBytes(page, bytes, note.size())).has_value();
  });
  if (!found.ok()) return Fail(SQLITE_IOERR_READ, found.status());
  const std::optional<PageNo> place = note_page_ = *found;
  if (place.has_value()) {
    absl::StatusOr<std::string> bytes = overlay_.Read(*place);
    if (!bytes.ok()) return Fail(SQLITE_IOERR_READ, bytes.status());
    const int rc = overlay_.Put(*place, bytes->replace(*offset, note.size(), note));
    if (rc != SQLITE_OK) return rc;
  } else if (renames) {
    return SQLITE_OK;
  }
  std::string page_one = *overlay_.Find(kPageOne);
  changes::PointToNote(schema_version(), place.value_or(kPageOne), offset.value_or(0),
                       place.has_value() ? note : "", &page_one);
  return overlay_.Put(kPageOne, page_one);
}

int VolumeFile::PrepareCommit() {
  if (!overlay_.is_open() || overlay_.is_empty()) return SQLITE_OK;
  // SQLite ignores the failure of a few reads, so the statement may have gone on without a page.
  if (const int rc = read_failure().Check(); rc != SQLITE_OK) return rc;
  if (writes_privately_) {
    if (const int rc = CheckMayCommit(); rc != SQLITE_OK) return rc;
  }
  if (!schema_edits_.empty()) {
    if (const int rc = WriteSchemaNote(); rc != SQLITE_OK) return rc;
  }
  way_ = CommitWay::kWhole;
  is_in_large_commit_ = overlay_.is_large();
  if (is_in_large_commit_) {
    const absl::StatusOr<CommitWay> way = ChooseWayOfLargeCommit();
    if (!way.ok()) return FailLargeCommit(way.status());
    way_ = *way;
  }
  const int rc = way_ == CommitWay::kStaged ? CheckIsComplete() : PrepareWholeCommit();
  is_in_large_commit_ &= rc == SQLITE_OK;  // After BUSY, the transaction may go on.
  return rc;
}

int VolumeFile::PrepareWholeCommit() {
  const std::string* const page_one = overlay_.Find(kPageOne);
  if (absl::Status kept =
          CheckKeepsRawLayout(page_one_->bytes, page_one != nullptr ? *page_one : page_one_->bytes,
                              overlay_.size_pages());
      !kept.ok()) {
    return Fail(SQLITE_FULL, std::move(kept));
  }
  // Beyond the volume's end there is no base to read: the volume grows first, if it may.
  const PageNo last(overlay_.size_pages() - 1);
  if (absl::Status room = volume_.CheckAppend(0, {last}); !room.ok()) {
    const int code = AppendErrorCode(room);
    return Fail(code, std::move(room));
  }
  const absl::StatusOr<const compute::ReadView*> view = View();
  if (!view.ok()) return Fail(SQLITE_IOERR_READ, view.status());
  const auto read = [this](PageNo page, uint64_t /*redo_bytes*/) {
    progress().Advance();
    return reader_.Read(*view_, page);
  };
  if (absl::Status status = overlay_.ResolveBases(volume_, **view, read); !status.ok()) {
    return Fail(SQLITE_IOERR_READ, std::move(status));
  }
  if (const int rc = CheckGrowth(**view); rc != SQLITE_OK) return rc;
  const WriteOverlay::Redo redo = overlay_.Estimate();
  if (absl::Status status = volume_.CheckAppend(redo.bytes, redo.pages); !status.ok()) {
    const int code = AppendErrorCode(status);
    return Fail(code, std::move(status));
  }
  // A small commit is repeated after BUSY, and blocks no thread meanwhile.
  const compute::RoomUse use = overlay_.UseOfRoom();
  if (absl::Status room = is_in_large_commit_ ? AwaitRoom(volume_, redo.bytes, use, redo.pages)
                                              : volume_.MakeRoom(redo.bytes, use, redo.pages);
      !room.ok()) {
    const int code = compute::IsRoomHeld(room) && !is_in_large_commit_ ? SQLITE_BUSY : SQLITE_FULL;
    return Fail(code, std::move(room));
  }
  // The rollback that follows syncs too, with the pages as they were.
  if (diverted_ == nullptr || diverted_->has_value()) return SQLITE_OK;
  *diverted_ = overlay_.Copy();  // SQLite's rollback still writes to the overlay
  return SQLITE_FULL;
}

int VolumeFile::FailLargeCommit(const absl::Status& why) {
  const int code = AppendErrorCode(why);
  return Fail(code == SQLITE_BUSY ? SQLITE_FULL : code,
              {why.code(), Text(why.message(), "; the transaction is rolled back")});
}

int VolumeFile::PublishCommit() {
  if (!overlay_.is_open() || overlay_.is_empty()) return SQLITE_OK;
  if (!is_in_large_commit_) return PublishWholeCommit();
  uint64_t redo_bytes = 0;
  if (way_ == CommitWay::kWhole) {
    redo_bytes = overlay_.Estimate().bytes;
    progress().SetPhase(compute::WriteProgress::Phase::kStaging);
    progress().Advance(redo_bytes);
    if (const int rc = PublishWholeCommit(); rc != SQLITE_OK) return rc;
  } else {
    // The overlay stays until EndWrite, whose new counter makes SQLite discard the moved pages.
    if (const absl::Status status = Stage(); !status.ok()) return FailLargeCommit(status);
    if (volume_.head() > read_point_) read_point_ = last_commit_ = position_ = volume_.head();
  }
  AwaitLargeCommit(redo_bytes);
  return SQLITE_OK;
}

int VolumeFile::PublishWholeCommit() {
  // The pager has bumped the counter that it was shown and remembers the new one.
  if (const std::string* page_one = overlay_.Find(kPageOne); page_one != nullptr) {
    counter_ = ReadBigEndian32(page_one->data() + kChangeCounterOffset);
  }
  std::vector<compute::PageWrite> writes = overlay_.Take();
  if (!writes.empty()) {
    absl::StatusOr<Lsn> commit = volume_.Append(std::move(writes));
    if (!commit.ok()) return Fail(SQLITE_IOERR_WRITE, commit.status());
    read_point_ = *commit;
    last_commit_ = *commit;
    position_ = *commit;
  }
  counter_lsn_ = read_point_;
  return SQLITE_OK;
}

}  // namespace sextant::sql
