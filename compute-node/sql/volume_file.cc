// See volume_file.h. The read side: locks, read points, pages. The write side is
// volume_file_write.cc.
#include "compute-node/sql/volume_file.h"

#include <sqlite3.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "backup/files/foreign_page_finder.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/raw/layout.h"
#include "common/run/clock.h"
#include "compute-node/sql/pragma_policy.h"
#include "sql/changes/schema_note.h"
#include "sql/sqlite/page_one.h"
#include "sql/text/statement_kind.h"

namespace sextant::sql {
namespace {

// VDL may move, and old versions be collected, between choosing a read point and opening it.
constexpr int kOpenViewAttempts = 5;

}  // namespace

VolumeFile::VolumeFile(VolumeVfs* vfs)
    : vfs_(vfs),
      volume_(vfs->volume()),
      page_bytes_(volume_.geometry().page_bytes),
      reader_(&volume_, &vfs->scouts(), &read_failure(), [this] {
        progress().Advance();
        return is_cancelled_ && is_cancelled_();
      }) {}

VolumeFile::~VolumeFile() { vfs_->StopWriting(this); }

absl::Status VolumeFile::TakeError() {
  absl::Status why = read_failure().Take();
  why.Update(std::exchange(error_, absl::OkStatus()));
  return why;
}

int VolumeFile::Fail(int sqlite_code, absl::Status why) {
  error_ = std::move(why);
  return sqlite_code;
}

void VolumeFile::SetPatience(absl::Duration patience) {
  reader_.SetPatience(patience);
  if (view_ != nullptr) view_->SetPatience(patience);
}

absl::StatusOr<Lsn> VolumeFile::ReadAsOf(std::optional<Lsn> lsn, std::optional<absl::Time> time) {
  SEXTANT_CHECK(lock_level_ == SQLITE_LOCK_NONE) << "time travel inside a transaction";
  ASSIGN_OR_RETURN(as_of_, lsn.has_value() ? volume_.AsOfLsn(*lsn)
                                           : volume_.AsOfTime(time.value_or(run::WallTime())));
  return *as_of_;
}

Lsn VolumeFile::ChooseReadPoint() const {
  if (as_of_.has_value()) return *as_of_;
  if (holds_write_lock_) return volume_.head();
  return std::max(volume_.vdl(), position_);
}

absl::Status VolumeFile::OpenViewAtNewest() {
  absl::Status status;
  for (int attempt = 0; attempt < kOpenViewAttempts; ++attempt) {
    const Lsn read_point = ChooseReadPoint();
    auto view = volume_.OpenView(read_point);
    status = view.status();
    if (absl::IsOutOfRange(status)) continue;
    RETURN_IF_ERROR(status);
    SetView(*std::move(view));
    read_point_ = read_point;
    if (!as_of_.has_value()) position_ = std::max(position_, read_point);
    return absl::OkStatus();
  }
  return status;
}

void VolumeFile::SetView(std::unique_ptr<compute::ReadView> view) {
  view_ = std::move(view);
  if (view_ != nullptr) reader_.Adopt(*view_);
  held_.store(view_ == nullptr ? kNothing : view_->read_point().value(), std::memory_order_relaxed);
}

// A write will run at the head, whose pages may differ from the durable ones.
absl::StatusOr<std::unique_ptr<compute::ReadView>> VolumeFile::OpenViewOfNextRun() {
  const bool writes = reader_.on_miss() == OnMiss::kFailUnderLock;
  ASSIGN_OR_RETURN(auto view, volume_.OpenView(writes ? volume_.head() : ChooseReadPoint()));
  reader_.Adopt(*view);
  return view;
}

std::optional<Lsn> VolumeFile::held_snapshot() const {
  const uint64_t held = held_.load(std::memory_order_relaxed);
  return held == kNothing ? std::nullopt : std::optional(Lsn(held));
}

void VolumeFile::RenewSnapshot() {
  if (view_ != nullptr) view_->Renew("a query");
}

bool VolumeFile::is_snapshot_ended() const {
  return view_ != nullptr && !volume_.CheckView(*view_).ok();
}

absl::Status VolumeFile::BeginStatement(sqlite3_stmt* /*stmt*/, const StatementKind& kind) {
  if (view_ == nullptr || kind.verb == Verb::kCommit || kind.rolls_back()) return absl::OkStatus();
  return volume_.CheckView(*view_);
}

absl::StatusOr<const compute::ReadView*> VolumeFile::View() {
  SEXTANT_CHECK(lock_level_ >= SQLITE_LOCK_SHARED) << "a page was read without a read point";
  if (view_ == nullptr || view_->read_point() != read_point_) {
    ASSIGN_OR_RETURN(auto view, volume_.OpenView(read_point_));
    SetView(std::move(view));
  }
  return view_.get();
}

absl::StatusOr<compute::PageRef> VolumeFile::ReadVersion(PageNo page) {
  // SQLite keeps its cache, with the old page numbers, while a statement outlasts a staged commit.
  if (counter_lsn_ != read_point_) {
    return absl::AbortedError("a large commit has moved this statement's pages: run it again");
  }
  RETURN_IF_ERROR(View().status());
  absl::StatusOr<compute::PageRef> ref =
      page_one_ == nullptr || page == kPageOne
          ? reader_.Read(*view_, page)
          : reader_.ReadLookingAhead(*view_, page, PageNo(DatabasePages(page_one_->bytes)),
                                     overlay_.is_open());
  if (ref.ok()) progress().Advance();
  return ref;
}

bool VolumeFile::AreUnchanged(const std::vector<PageVersion>& pages) {
  return std::ranges::all_of(pages, [this](const PageVersion& version) {
    const absl::StatusOr<compute::PageRef> now = volume_.ReadPage(*view_, version.page);
    return now.ok() && (*now)->lsn == version.lsn;
  });
}

std::unique_ptr<compute::ReadView> VolumeFile::KeepSnapshot() {
  if (is_snapshot_ended()) return nullptr;
  auto view = volume_.OpenView(read_point_);
  return view.ok() ? *std::move(view) : nullptr;
}

uint32_t VolumeFile::schema_version() const {
  return page_one_ != nullptr ? changes::SchemaVersionOf(page_one_->bytes) : 0;
}

bool VolumeFile::is_raw() const {
  return page_one_ != nullptr && raw::IsRawHeader(page_one_->bytes);
}

bool VolumeFile::has_database() const {
  return page_one_ != nullptr && IsSqliteDatabase(page_one_->bytes);
}

// SQLite holds no lock while it opens a file, nor between transactions. Any read point serves then.
template <typename Use>
int VolumeFile::WithPageOne(Use use) {
  const bool was_locked = lock_level_ != SQLITE_LOCK_NONE;
  if (const int rc = Lock(SQLITE_LOCK_SHARED); rc != SQLITE_OK) return rc;
  absl::Status status = LoadPageOne();
  if (status.ok()) status = use();
  if (!was_locked) Unlock(SQLITE_LOCK_NONE);
  return status.ok() ? SQLITE_OK : Fail(ReadErrorCode(status), status);
}

int VolumeFile::CheckIsComplete() {
  return WithPageOne([this]() -> absl::Status {
    if (has_database()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const compute::PageRef note, ReadVersion(PageNo(backup::kImportNotePage)));
    if (backup::ClaimOf(note->bytes) == backup::ImportClaim::kNone) return absl::OkStatus();
    return absl::OutOfRangeError(backup::kImportIsUnfinished);
  });
}

int VolumeFile::LoadSchemaVersion() {
  if (page_one_ != nullptr && page_one_lsn_ == ChooseReadPoint()) return SQLITE_OK;
  const Lsn position = position_;
  int64_t bytes = 0;
  const int rc = Size(&bytes);
  position_ = position;  // nothing of it is shown
  return rc;
}

absl::Status VolumeFile::LoadPageOne() {
  if (page_one_ != nullptr && page_one_lsn_ == read_point_) return absl::OkStatus();
  ASSIGN_OR_RETURN(compute::PageRef page_one, ReadVersion(kPageOne));
  RETURN_IF_ERROR(CheckPageOne(page_one->bytes, page_bytes_));
  page_one_ = std::move(page_one);
  page_one_lsn_ = read_point_;
  return absl::OkStatus();
}

int VolumeFile::Lock(int level) {
  if (level <= lock_level_) return SQLITE_OK;
  if (lock_level_ == SQLITE_LOCK_NONE) {
    if (absl::Status status = OpenViewAtNewest(); !status.ok()) {
      return Fail(SQLITE_IOERR_LOCK, std::move(status));
    }
    if (counter_lsn_ != read_point_) {
      ++counter_;
      counter_lsn_ = read_point_;
    }
    lock_level_ = SQLITE_LOCK_SHARED;
  }
  if (level >= SQLITE_LOCK_RESERVED && lock_level_ < SQLITE_LOCK_RESERVED) {
    if (const int rc = BecomeWriter(); rc != SQLITE_OK) return rc;
  }
  lock_level_ = level;
  return SQLITE_OK;
}

int VolumeFile::Unlock(int level) {
  if (level <= SQLITE_LOCK_SHARED && lock_level_ >= SQLITE_LOCK_RESERVED) EndWrite();
  if (level < lock_level_) lock_level_ = level;
  if (lock_level_ == SQLITE_LOCK_NONE) SetView(nullptr);
  return SQLITE_OK;
}

int VolumeFile::CheckReservedLock(int* is_reserved) {
  *is_reserved = vfs_->HasWriter() ? 1 : 0;
  return SQLITE_OK;
}

int VolumeFile::Size(int64_t* bytes) {
  *bytes = 0;
  if (overlay_.is_open()) {
    *bytes = static_cast<int64_t>(overlay_.size_pages()) * page_bytes_;
    return SQLITE_OK;
  }
  return WithPageOne([&] {
    *bytes = static_cast<int64_t>(DatabasePages(page_one_->bytes)) * page_bytes_;
    return absl::OkStatus();
  });
}

void VolumeFile::CopyOut(PageNo page, std::string_view image, uint32_t offset, char* to,
                         uint32_t bytes) {
  std::memcpy(to, image.data() + offset, bytes);
  const bool is_own = overlay_.Has(page);  // then it has the pager's counter already
  if (page == kPageOne && !is_own) PatchChangeCounter(to, offset, bytes, counter_);
}

int VolumeFile::Read(char* to, int bytes, int64_t offset) {
  if (lock_level_ != SQLITE_LOCK_NONE) return ReadLocked(to, bytes, offset);
  if (const int rc = Lock(SQLITE_LOCK_SHARED); rc != SQLITE_OK) return rc;
  const int rc = ReadLocked(to, bytes, offset);
  Unlock(SQLITE_LOCK_NONE);
  return rc;
}

int VolumeFile::ReadLocked(char* to, int bytes, int64_t offset) {
  int64_t size = 0;
  if (const int rc = Size(&size); rc != SQLITE_OK) return rc;
  const int64_t end = std::min<int64_t>(offset + bytes, size);
  int64_t at = offset;
  while (at < end) {
    const PageNo page(static_cast<uint64_t>(at) / page_bytes_);
    const uint32_t within = static_cast<uint32_t>(at % page_bytes_);
    const uint32_t n = static_cast<uint32_t>(std::min<int64_t>(page_bytes_ - within, end - at));
    // A rollback needs page one.
    if (const int rc = page == kPageOne ? SQLITE_OK : read_failure().Check(); rc != SQLITE_OK)
      return rc;
    if (overlay_.Covers(page)) {
      const absl::StatusOr<std::string> own = overlay_.Read(page);
      if (!own.ok()) return read_failure().Fail(own.status());
      CopyOut(page, *own, within, to + (at - offset), n);
    } else if (page == kPageOne && page_one_ != nullptr && page_one_lsn_ == read_point_) {
      CopyOut(page, page_one_->bytes, within, to + (at - offset), n);
    } else {
      const absl::StatusOr<compute::PageRef> ref = ReadVersion(page);
      if (!ref.ok()) return read_failure().Fail(ref.status());
      CopyOut(page, (*ref)->bytes, within, to + (at - offset), n);
    }
    at += n;
  }
  progress().Advance();  // One step of SQLite can read a whole table from the overlay.
  if (at == offset + bytes) return SQLITE_OK;
  std::memset(to + (at - offset), 0, offset + bytes - at);
  return SQLITE_IOERR_SHORT_READ;
}

int VolumeFile::Fetch(int64_t offset, int bytes, void** page) {
  *page = nullptr;  // "use xRead"
  const PageNo number(static_cast<uint64_t>(offset) / page_bytes_);
  if (lock_level_ == SQLITE_LOCK_NONE || bytes != static_cast<int>(page_bytes_) ||
      offset % page_bytes_ != 0 || number == kPageOne || overlay_.Covers(number)) {
    return SQLITE_OK;
  }
  int64_t size = 0;
  if (const int rc = Size(&size); rc != SQLITE_OK) return rc;
  if (offset + bytes > size) return SQLITE_OK;
  if (const int rc = read_failure().Check(); rc != SQLITE_OK) return rc;
  absl::StatusOr<compute::PageRef> ref = ReadVersion(number);
  if (!ref.ok()) return read_failure().Fail(ref.status());
  const char* data = (*ref)->bytes.data();
  *page = const_cast<char*>(data);  // SQLite never writes to a fetched page
  for (auto pin = pins_.rbegin(); pin != pins_.rend(); ++pin) {
    if (pin->ref->bytes.data() != data) continue;
    ++pin->count;
    return SQLITE_OK;
  }
  pins_.push_back({*std::move(ref), 1});
  return SQLITE_OK;
}

int VolumeFile::Unfetch(void* page) {
  if (page == nullptr) return SQLITE_OK;  // "everything may have changed": nothing is pinned by it
  for (auto pin = pins_.rbegin(); pin != pins_.rend(); ++pin) {
    if (pin->ref->bytes.data() != page) continue;
    if (--pin->count == 0) {
      std::swap(*pin, pins_.back());
      pins_.pop_back();
    }
    return SQLITE_OK;
  }
  SEXTANT_CHECK(false) << "a page was released that is not pinned";
  return SQLITE_OK;
}

int VolumeFile::Control(int op, void* argument) {
  switch (op) {
    case kFcntlVolumeFile:
      *static_cast<VolumeFile**>(argument) = this;
      return SQLITE_OK;
    case SQLITE_FCNTL_SYNC:
      if (overlay_.is_rolling_back()) return SQLITE_OK;
      overlay_.ForgetPagesBehindEnd();
      return PrepareCommit();
    case SQLITE_FCNTL_COMMIT_PHASETWO:
      SEXTANT_CHECK(!overlay_.is_rolling_back()) << "SQLite commits after it began a rollback";
      return PublishCommit();
    case SQLITE_FCNTL_OVERWRITE:  // Staging would move the result of a VACUUM behind the old end.
      ForbidStaging();
      return SQLITE_OK;
    case SQLITE_FCNTL_PRAGMA:
      return Pragma(static_cast<char**>(argument));
    default:
      return SQLITE_NOTFOUND;
  }
}

int VolumeFile::Pragma(char** argument) {
  if (!are_pragmas_locked_) return SQLITE_NOTFOUND;
  // SQLite would say "delete", but to its clients the journal is as private as one in memory.
  const bool is_journal_mode = sqlite3_stricmp(argument[1], "journal_mode") == 0;
  const PragmaVerdict verdict = JudgePragma(argument[1], is_journal_mode ? "" : argument[2]);
  if (verdict.kind == PragmaVerdict::kPass) return SQLITE_NOTFOUND;
  if (!verdict.text.empty()) argument[0] = sqlite3_mprintf("%s", verdict.text.c_str());
  return verdict.kind == PragmaVerdict::kAnswer ? SQLITE_OK : SQLITE_ERROR;
}

}  // namespace sextant::sql
