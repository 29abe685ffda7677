// StoredVolume: the newest state of a volume, read from a read quorum without a claim. Core.
//
// It computes VDL as recovery does, but it fences, writes back and truncates nothing. The state
// contains every commit that was acknowledged before Open. Like a recovery, it may also contain
// commits whose outcome no client has learned (docs/design/damage.md, "Reading without a
// writer").
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/recovery/survey.h"
#include "common/recovery/tail_analysis.h"
#include "common/recovery/written_pages.h"

namespace sextant::compute {

// The storage nodes, by name. Each call returns when it has its answer.
class StorageReader {
 public:
  virtual ~StorageReader() = default;
  virtual NodeAnswers GetStatuses() = 0;
  virtual absl::StatusOr<protocol::ReadLogReply> ReadLog(
      const std::string& node, const protocol::ReadLogRequest& request) = 0;
  virtual absl::StatusOr<protocol::ReadPagesReply> ReadPages(
      const std::string& node, const protocol::ReadPagesRequest& request) = 0;
  virtual absl::StatusOr<protocol::CopyPagesReply> CopyPages(
      const std::string& node, const protocol::CopyPagesRequest& request) = 0;
};

// Why the best state that is left may lack acknowledged commits.
struct PossibleLoss {
  NodeNames absent;    // members without a copy that answers, in groups with too few witnesses
  NodeNames doubtful;  // members of those groups that may have had more than they show
  Lsn durable;         // the highest LSN that a segment was told is durable
  // Nothing shows that these groups are as new as the others, so the state may be inconsistent.
  std::vector<PgId> unproven;
};

class StoredVolume {
 public:
  // `storage` outlives the result. UNAVAILABLE: a group has no read quorum, or a read failed.
  static absl::StatusOr<StoredVolume> Open(StorageReader* storage);
  // The same where that finds every commit, and otherwise the best state that is left. UNAVAILABLE:
  // a group has no copy, or a read failed. FAILED_PRECONDITION: the copies share no state.
  static absl::StatusOr<StoredVolume> OpenLastResort(StorageReader* storage);

  Lsn vdl() const { return vdl_; }
  // Nullopt: the state has every acknowledged commit.
  const std::optional<PossibleLoss>& loss() const { return loss_; }
  const volume::Geometry& geometry() const { return survey_.descriptor.geometry; }

  // Up to `count` pages from `first` on, as of vdl(); fewer at the end of a protection group.
  absl::StatusOr<std::vector<page::PageImage>> ReadPages(PageNo first, uint64_t count);
  // The next written pages from `from` on, as of vdl(). The volume contains `from`.
  absl::StatusOr<WrittenPages> ReadWritten(PageNo from);
  // Call after the last read. ABORTED: a recovery has annulled part of the state meanwhile, so the
  // pages may not belong together.
  absl::Status Confirm() const;

 private:
  struct Copy {
    std::string node;
    VolumeEpoch epoch;
    Lsn reach;  // it has all of its group's records through this LSN, and none is annulled
  };

  StoredVolume(StorageReader* storage, Survey survey);
  // Sets `was_fenced` if a segment got a newer epoch between its status and a read.
  static absl::StatusOr<StoredVolume> OpenOnce(StorageReader* storage, bool* was_fenced);
  static absl::StatusOr<StoredVolume> OpenWhatIsLeft(StorageReader* storage, bool* was_fenced);
  void EndAt(TailAnalysis analysis);
  absl::StatusOr<PossibleLoss> AssessLoss(Lsn start) const;
  std::vector<Copy> CopiesOf(const GroupCopies& group) const;
  // Calls `read` with each complete copy of the group until one answers.
  template <typename Result, typename Read>
  absl::StatusOr<Result> ReadAnyCopy(PgId pg, const Read& read);
  // Asks the nodes again. True: the group has a member that was not known, or has a newer epoch.
  bool FindNewCopies(PgId pg);
  absl::StatusOr<PgTail> ReadTail(PgId pg, Lsn known_vdl, bool* was_fenced) const;
  absl::StatusOr<PgTail> ReadTailFrom(const Copy& copy, PgId pg, Lsn known_vdl) const;

  StorageReader* storage_;
  Survey survey_;
  std::vector<std::vector<Copy>> copies_;  // by PG, the preferred one first
  Lsn vdl_;
  std::optional<PossibleLoss> loss_;
  std::vector<Lsn> tails_;  // by PG: no record of the group lies between this LSN and vdl_
};

}  // namespace sextant::compute
