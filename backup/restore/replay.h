// A database out of an archive: the pages of a snapshot, then the log.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "backup/archive/catalog.h"
#include "backup/archive/log_run.h"
#include "backup/archive/page_index.h"
#include "backup/archive/restore_point.h"
#include "backup/archive/time_limit.h"
#include "backup/files/database_scan.h"
#include "backup/restore/restored_file.h"
#include "backup/store/archive.h"

namespace sextant::backup {

// `pace` is told of bytes that are done, of pages and of the log as it is stored; an error ends the
// work with it.
using Pace = std::function<absl::Status(uint64_t bytes)>;

// Writes the snapshot's pages into the file. DATA_LOSS: a chunk is damaged or gone.
absl::Status LoadPages(const Archive& archive, const PageIndex& index, RestoredFile* file,
                       const Pace& pace);
// The first page of the database in which the file and the snapshot differ.
absl::StatusOr<std::optional<uint64_t>> FirstDifference(const Archive& archive,
                                                        const PageIndex& index,
                                                        const RestoredFile& file, const Pace& pace);

// Takes a file with a snapshot's pages on to later commits. Archive and file outlive it.
class Replay {
 public:
  Replay(const Archive& archive, const SnapshotId& snapshot, const PageIndex& index,
         RestoredFile* file)
      : archive_(archive),
        snapshot_(snapshot),
        pages_(index.end()),
        file_(*file),
        lsn_(snapshot.lsn),
        limit_(snapshot.lsn, snapshot.time_us) {}

  // Through the moment, or the end of the log. DATA_LOSS: a chunk is damaged, gone or of another
  // history; the file is as the chunks before left it, and others may follow.
  absl::Status Run(const std::vector<LogChunk>& log, const RestorePoint& moment, const Pace& pace);
  // The same while the archive's writer puts chunks together, and deletes those: where one is gone,
  // `list` is asked again for what leads to the moment.
  absl::Status Follow(const std::function<std::vector<LogChunk>()>& list,
                      const RestorePoint& moment, const Pace& pace);

  // `watch` sees each further commit after it is checked and before it is applied. False ends the
  // chunk there. It may see a commit twice, if a chunk turns out to be damaged.
  void Watch(std::function<bool(const LoggedCommit&)> watch) { watch_ = std::move(watch); }
  // As of lsn(); also from within the watch.
  absl::StatusOr<std::string> ReadPage(PageNo page) const;

  // The commit that the file shows.
  Lsn lsn() const { return lsn_; }
  // OUT_OF_RANGE: the archive cannot tell whether that is the commit as of the moment's time.
  absl::Status CheckTime() const { return limit_.Check(); }
  // What was read last: the culprit, where there is one.
  const std::optional<LogChunk>& chunk() const { return piece_; }

 private:
  class Changes;
  using PageLsns = absl::flat_hash_map<uint64_t, Lsn>;
  absl::StatusOr<bool> Apply(const LoggedCommit& commit, const RestorePoint& moment,
                             Changes* changes);

  const Archive& archive_;
  const SnapshotId snapshot_;
  const uint64_t pages_;
  RestoredFile& file_;
  Lsn lsn_;
  TimeLimit limit_;
  log::ClockSpan span_;  // of the moment
  std::optional<LogChunk> piece_;
  PageLsns page_lsns_;  // of the pages that the log has changed
  std::function<bool(const LoggedCommit&)> watch_;
  const Changes* unwritten_ = nullptr;  // while the watch runs
};

// What leads to the moment from the snapshot by now; empty: nothing does any more.
std::vector<LogChunk> ListAgain(const SnapshotId& snapshot, const RestorePoint& moment,
                                Archive* archive);

// Is given the replay of each way that a restore tries. It calls `run`, which replays to the
// moment, and may go further.
using AroundReplay = std::function<absl::Status(Replay* replay, const SnapshotId& snapshot,
                                                const std::function<absl::Status()>& run)>;

struct RestoredDatabase {
  CopiedDatabase database;
  bool is_verified = false;  // the snapshot that it was made from
  std::string warning;       // what SQLite found wrong with the database when that was verified
};
// Makes the file the database as of the moment, or a sparse file of the volume, while the archive's
// writer may be at work. Where a chunk is damaged, other ways to the same moment are tried.
// OUT_OF_RANGE: the archive does not reach it, and what it holds. DATA_LOSS: also if the newest
// state lies behind a hole.
absl::StatusOr<RestoredDatabase> RestoreDatabase(Archive* archive, const RestorePoint& moment,
                                                 const file::File& to, const Progress& progress,
                                                 const AroundReplay& around = nullptr);

}  // namespace sextant::backup
