// VolumeFile: the database file of one connection; a read point, and for a writer an overlay.
//
//   xLock(SHARED)      pins the read point S: max(VDL, what this connection saw before), or head()
//                      while its session holds the write ticket. Pages and the length answer as of
//                      S. Time travel: S is a past commit, and does not count as seen.
//   xLock(RESERVED)    starts a private overlay. BUSY_SNAPSHOT when somebody appended above S,
//                      except in a concurrent transaction.
//   FCNTL_SYNC         chooses the way of the commit, and checks it; it needs the ticket and
//                      S = head()
//   COMMIT_PHASETWO    publishes the overlay as one mini-transaction; S becomes its commit LSN.
//                      A staged commit (staged_commit.h) runs here instead, and may still fail.
//   xUnlock(<=SHARED)  drops what is left of the overlay: without PHASETWO before it, a rollback
//
// Change counter: page one is published with its counter zeroed (page_one.h) and read back with
// this connection's own, which changes exactly when S does, so SQLite's cache stays valid for as
// long as it may.
//
// Thread-safety: none; a connection is used by one thread at a time. What is fallible leaves its
// reason for TakeError(), since SQLite can only carry a number.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/sql/page_reader.h"
#include "compute-node/sql/session_file.h"
#include "compute-node/sql/volume_vfs.h"
#include "compute-node/sql/write_overlay.h"
#include "sql/text/schema_edit.h"

namespace sextant::sql {

class PageAppender;

// sqlite3_file_control(db, "main", kFcntlVolumeFile, VolumeFile**) finds a connection's file.
inline constexpr int kFcntlVolumeFile = 0x53580001;

class VolumeFile final : public SessionFile {
 public:
  explicit VolumeFile(VolumeVfs* vfs);
  ~VolumeFile() override;

  // --- for the session that owns the connection
  // While set, transactions start at head() and may write; without it writing is refused with BUSY.
  void SetHoldsWriteLock(bool holds) override { holds_write_lock_ = holds; }
  bool holds_write_lock() const { return holds_write_lock_; }
  // From now on PRAGMAs that would change how the volume is used have no effect, or are refused.
  void LockPragmas() { are_pragmas_locked_ = true; }
  // Returns whether they were locked.
  bool UnlockPragmas() { return std::exchange(are_pragmas_locked_, false); }
  VolumeVfs& vfs() const { return *vfs_; }
  bool answers_pragmas() const override { return true; }
  // The newest LSN that this connection read at or committed: its LSN token, and what a reply waits
  // for. It never reads below it again, until it is set for another user of the connection.
  Lsn position() const override { return position_; }
  void SetPosition(Lsn position) override { position_ = position; }
  Lsn last_commit() const override { return last_commit_; }
  std::optional<Lsn> held_snapshot() const override;
  void RenewSnapshot() override;
  bool is_snapshot_ended() const override;
  // OUT_OF_RANGE: snapshot too old. What only ends the transaction may always run.
  absl::Status BeginStatement(sqlite3_stmt* stmt, const StatementKind& kind) override;
  absl::StatusOr<Lsn> ReadAsOf(std::optional<Lsn> lsn, std::optional<absl::Time> time) override;
  void ReadNewest() override { as_of_ = std::nullopt; }
  void SetPatience(absl::Duration patience) override;
  // Why the last call failed, once; OK when nothing failed since.
  absl::Status TakeError() override;

  // --- for requests that wait for a page outside SQLite, and then run again
  PageReader& reader() { return reader_; }
  void SetOnMiss(OnMiss on_miss) override { reader_.SetOnMiss(on_miss); }
  absl::Duration TakeReadTime() override { return reader_.TakeReadTime(); }
  PageCosts TakePageCosts() override { return reader_.TakeCosts(); }
  absl::StatusOr<std::unique_ptr<compute::ReadView>> OpenViewOfNextRun();

  // --- for concurrent transactions
  // While set, a transaction may write without the ticket, and on any read point.
  void SetWritesPrivately(bool writes_privately) { writes_privately_ = writes_privately; }
  Lsn read_point() const { return read_point_; }
  // Keeps the current read point readable while the result lives. Null: it is too old.
  std::unique_ptr<compute::ReadView> KeepSnapshot();
  // Transactions start at such a kept read point, until ReadNewest().
  void ReadAt(Lsn read_point) { as_of_ = read_point; }
  // Whether the pages have these versions at the current read point.
  bool AreUnchanged(const std::vector<PageVersion>& pages);
  // The schema cookie at the last read point.
  uint32_t schema_version() const;
  // Outside a transaction: updates that to the read point that the next one would have.
  int LoadSchemaVersion();
  // Whether the volume is raw (raw_rules.h), as of the same read point.
  bool is_raw() const;
  // Whether the volume has a database, likewise.
  bool has_database() const;
  // Fails while an import or a restore is filling the volume (backup/files/page_loader.h).
  int CheckIsComplete();

  // --- for row changes: the commit records what its schema changes meant
  struct NotedEdit {
    uint32_t schema_version = 0;  // before the statement
    SchemaEdit edit;
  };
  // Of the write transaction, whose end clears them.
  std::vector<NotedEdit>& schema_edits() { return schema_edits_; }

  // --- for large transactions
  WriteOverlay& overlay() { return overlay_; }
  // A large commit polls it, because SQLite's progress handler does not run meanwhile.
  void SetCancelled(std::function<bool()> is_cancelled) { is_cancelled_ = std::move(is_cancelled); }
  bool is_in_large_commit() const { return is_in_large_commit_; }
  absl::Duration LargeCommitTimeout() const;
  // With auto_vacuum=FULL: how many of the free pages the commit gives back.
  uint32_t PagesToVacuum(uint32_t free_pages) const;
  // Counts those of the whole process.
  static uint64_t staged_commits();

  // --- for commits across shards
  void SetIsShard(bool is_shard) { is_shard_ = is_shard; }
  // The open write transaction commits as one mini-transaction, or fails.
  void ForbidStaging() { may_stage_ = false; }
  // While set, a commit that would succeed puts its pages into `*writes` and fails instead.
  void DivertCommit(std::optional<std::vector<compute::PageWrite>>* writes) { diverted_ = writes; }

  // --- sqlite3_io_methods; results are SQLite codes
  int Read(char* to, int bytes, int64_t offset);
  int Write(const char* from, int bytes, int64_t offset);
  int Truncate(int64_t bytes);
  int Size(int64_t* bytes);
  int Lock(int level);
  int Unlock(int level);
  int CheckReservedLock(int* is_reserved);
  int Control(int op, void* argument);
  int Fetch(int64_t offset, int bytes, void** page);
  int Unfetch(void* page);

 private:
  // A page that SQLite uses in place; one entry per version.
  struct Pin {
    compute::PageRef ref;
    int count;
  };

  enum class CommitWay {
    kWhole,  // One mini-transaction has all pages.
    kStaged,
  };

  static constexpr uint64_t kNothing = UINT64_MAX;

  uint32_t page_bytes() const { return page_bytes_; }
  int Fail(int sqlite_code, absl::Status why);
  Lsn ChooseReadPoint() const;
  absl::Status OpenViewAtNewest();
  void SetView(std::unique_ptr<compute::ReadView> view);
  // The view at S; opened when a commit has just moved S.
  absl::StatusOr<const compute::ReadView*> View();
  absl::StatusOr<compute::PageRef> ReadVersion(PageNo page);
  absl::Status LoadPageOne();
  int ReadLocked(char* to, int bytes, int64_t offset);
  void CopyOut(PageNo page, std::string_view image, uint32_t offset, char* to, uint32_t bytes);
  template <typename Use>
  int WithPageOne(Use use);
  int CheckMayCommit();
  int BecomeWriter();
  void EndWrite();
  int CheckGrowth(const compute::ReadView& head);
  int WriteSchemaNote();
  int PrepareCommit();
  int PrepareWholeCommit();
  int PublishCommit();
  int PublishWholeCommit();
  int FailLargeCommit(const absl::Status& why);
  PageAppender MakeAppender();
  uint64_t MaxPagesInPlace(const PageAppender& appender) const;
  absl::StatusOr<CommitWay> ChooseWayOfLargeCommit();
  absl::Status Stage();
  void AwaitLargeCommit(uint64_t redo_bytes);
  int Pragma(char** argument);

  VolumeVfs* const vfs_;
  compute::PageVolume& volume_;
  const uint32_t page_bytes_;
  bool holds_write_lock_ = false;
  bool writes_privately_ = false;
  bool are_pragmas_locked_ = false;
  bool is_shard_ = false;
  bool is_in_large_commit_ = false;
  std::function<bool()> is_cancelled_;

  int lock_level_ = 0;
  std::unique_ptr<compute::ReadView> view_;
  PageReader reader_;
  std::atomic<uint64_t> held_{kNothing};  // the view's read point
  Lsn read_point_;                        // S, while locked
  compute::PageRef page_one_;             // as of page_one_lsn_
  Lsn page_one_lsn_;
  Lsn position_, last_commit_;
  std::optional<Lsn> as_of_;  // the read point of transactions to come; nullopt: the newest
  uint32_t counter_ = 1;      // the change counter that this connection sees
  Lsn counter_lsn_;           // the S it belongs to
  WriteOverlay overlay_;
  std::vector<NotedEdit> schema_edits_;
  std::optional<PageNo> note_page_;  // has their note
  bool may_stage_ = true;
  CommitWay way_ = CommitWay::kWhole;  // PrepareCommit chooses it.
  std::vector<Pin> pins_;
  std::optional<std::vector<compute::PageWrite>>* diverted_ = nullptr;
  absl::Status error_;
};

}  // namespace sextant::sql
