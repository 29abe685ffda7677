// See archived_shards.h.
#include "backup/shards/archived_shards.h"

#include <algorithm>
#include <utility>

#include "backup/archive/shard_cut.h"
#include "backup/shards/count_reader.h"
#include "backup/shards/merge.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/sqlite/page_one.h"

namespace sextant::backup {
namespace {

absl::StatusOr<bool> IsAtPrepare(const Replay& replay) {
  ASSIGN_OR_RETURN(const std::string page_one, replay.ReadPage(sql::kPageOne));
  return ShowsPrepare(page_one);
}

// The outcome of a prepare is the next commit. Its time says nothing: the transaction took effect
// when its home decided, and a client may have been told so long before.
absl::Status ReplayOutcome(Replay* replay, CountReader* counts, const SnapshotId& snapshot,
                           Archive* archive) {
  const Lsn prepare = replay->lsn();
  replay->Watch([&](const LoggedCommit& commit) {
    counts->Before(commit);
    return replay->lsn() == prepare && commit.records.front().header.page == sql::kPageOne;
  });
  const RestorePoint next{.lsn = prepare.Next()};
  return replay->Follow([&] { return ListAgain(snapshot, next, archive); }, RestorePoint(),
                        [](uint64_t) { return absl::OkStatus(); });
}

class CutRestore {
 public:
  CutRestore(const ArchivedShards& archives, const file::File& first, const Progress& progress)
      : archives_(archives), first_(first), progress_(progress) {}

  absl::StatusOr<std::vector<RestoredShard>> Run(const RestorePoint& moment) {
    RETURN_IF_ERROR(Add(archives_.first->volume(), moment));
    const shard::ShardMap map = MapOfFirst();
    if (map.shards.size() > 1 && moment.lsn != Lsn()) {
      return absl::InvalidArgumentError(
          "the database had shards at that LSN, and each shard has LSNs of its own: give --as-of a "
          "time");
    }
    for (size_t number = 1; number < map.shards.size(); ++number) {
      RETURN_IF_ERROR(ErrorAbout(Text("shard ", number), Add(map.shards[number].volume, moment)));
    }
    if (shards_.size() > 1) RETURN_IF_ERROR(MakeCut());
    return std::move(shards_);
  }

 private:
  shard::ShardMap MapOfFirst() const {
    return shards_[0].restored.database.is_sparse ? shard::ShardMap() : MapOfFile(first_.path());
  }
  const file::File& FileOf(size_t number) const {
    return number == 0 ? first_ : shards_[number].scratch->partial();
  }
  Archive* ArchiveOf(size_t number) const {
    return (number == 0 ? archives_.first : archives_.others.at(shards_[number].volume)).get();
  }

  absl::Status Add(VolumeId volume, RestorePoint moment) {
    const size_t number = shards_.size();
    shards_.push_back({.volume = volume});
    histories_.emplace_back();
    lacks_outcome_.push_back(false);
    if (number == 0) return Restore(number, moment);
    if (!archives_.others.contains(volume)) {
      return absl::OutOfRangeError(Text(
          "the target has no archive of its volume ", FormatVolumeId(volume),
          ". If the shard is new, repeat the command later, or choose a time before its split"));
    }
    ASSIGN_OR_RETURN(
        file::AtomicFile scratch,
        file::AtomicFile::Create(Text(first_.path(), ".shard-", number), file::Existing::kReplace));
    shards_.back().scratch = std::make_unique<file::AtomicFile>(std::move(scratch));
    // By its own clock, the split may come later. Shard 0 then goes back too.
    const Archive& archive = *ArchiveOf(number);
    const std::vector<Window> windows = Windows(archive.catalog());
    if (moment.time_us != 0 && !windows.empty() && moment.time_us < windows[0].first_us &&
        windows[0].first == ShardMarkOf(archive).value_or(ShardMark()).split_after) {
      moment = {.lsn = windows[0].first};
    }
    return Restore(number, moment);
  }

  absl::Status Restore(size_t number, const RestorePoint& moment) {
    Archive* const archive = ArchiveOf(number);
    const AroundReplay follow = [&](Replay* replay, const SnapshotId& snapshot,
                                    const std::function<absl::Status()>& run) -> absl::Status {
      histories_[number] = CountHistory();
      CountReader counts(replay, &histories_[number]);
      replay->Watch([&counts](const LoggedCommit& commit) {
        counts.Before(commit);
        return true;
      });
      RETURN_IF_ERROR(run());
      ASSIGN_OR_RETURN(const bool is_prepared, IsAtPrepare(*replay));
      if (is_prepared && moment.time_us != 0) {
        RETURN_IF_ERROR(ReplayOutcome(replay, &counts, snapshot, archive));
        ASSIGN_OR_RETURN(lacks_outcome_[number], IsAtPrepare(*replay));
      }
      return counts.Finish();
    };
    ASSIGN_OR_RETURN(shards_[number].restored,
                     RestoreDatabase(archive, moment, FileOf(number), progress_,
                                     archives_.others.empty() ? nullptr : follow));
    return absl::OkStatus();
  }

  // Going back would leave out commits that were acknowledged before the time.
  absl::Status CheckOutcomes() const {
    for (size_t number = 0; number < shards_.size(); ++number) {
      for (size_t home = number + 1; lacks_outcome_[number] && home < shards_.size(); ++home) {
        if (histories_[home].CountWith(number) <= histories_[number].CountWith(home)) continue;
        return absl::OutOfRangeError(Text(
            "shard ", number, " has not archived its part of a transaction that was committed by ",
            "then: repeat the command later, or choose an earlier time"));
      }
    }
    return absl::OkStatus();
  }

  absl::Status RestoreToEnd(size_t number) {
    return ErrorAbout(Text("shard ", number, " must go back to where the other shards are"),
                      Restore(number, {.lsn = histories_[number].end()}));
  }

  absl::Status MakeCut() {
    RETURN_IF_ERROR(CheckOutcomes());
    while (const std::optional<size_t> too_short = GoBackToCut(&histories_)) {
      RETURN_IF_ERROR(RestoreToEnd(*too_short));
    }
    shards_.resize(std::min(shards_.size(), CountShards(histories_[0])));
    for (size_t number = 0; number < shards_.size(); ++number) {
      if (histories_[number].end() < shards_[number].restored.database.lsn) {
        RETURN_IF_ERROR(RestoreToEnd(number));
      }
      RETURN_IF_ERROR(ForgetPrepare(FileOf(number)));
    }
    if (MapOfFirst().shards.size() == shards_.size()) return absl::OkStatus();
    return absl::DataLossError(
        "the shards have not counted their commits at that point, so no cut can be found: an older "
        "release ran them. Choose another time");
  }

  const ArchivedShards& archives_;
  const file::File& first_;
  const Progress& progress_;
  // By the number of the shard.
  std::vector<RestoredShard> shards_;
  std::vector<CountHistory> histories_;
  std::vector<bool> lacks_outcome_;  // it was prepared at the time, and its archive ends there
};

}  // namespace

std::optional<ShardMark> ShardMarkOf(const Archive& archive) {
  std::optional<ShardMark> last;  // a repeated `backup start` adds one without the split
  for (const std::string& name : archive.NamesWith(kShardMarkPrefix)) {
    if (const std::optional<ShardMark> mark = ParseShardMark(name)) last = mark;
  }
  return last;
}

absl::StatusOr<std::vector<RestoredShard>> RestoreShards(const ArchivedShards& archives,
                                                         const RestorePoint& moment,
                                                         const file::File& first,
                                                         const Progress& progress) {
  return CutRestore(archives, first, progress).Run(moment);
}

}  // namespace sextant::backup
