// Store: what one life of a storage node has of its disk (sim_disk.h): the same, in the time that
// it takes, and nothing after its death.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <functional>
#include <optional>
#include <utility>

#include "storage-node/store/journal/backing_store.h"
#include "tests/simulation/disk/sim_disk.h"

namespace sextant::simulation {

class Store final : public storage::BackingStore {
 public:
  explicit Store(Sim* sim, SimDisk* disk) : sim_(*sim), disk_(*disk) {}

  DirectoryId directory() const override { return disk_.directory(); }
  uint64_t RoomLeft() const override { return disk_.RoomLeft(); }
  std::vector<std::string> FilesSetAside() override;
  absl::Status RemoveSetAside(const std::vector<std::string>& names) override;
  absl::Status Commit(const storage::StoreWrite& write) override;
  absl::StatusOr<std::vector<storage::SegmentState>> LoadStates() override;
  absl::StatusOr<std::optional<storage::LogHighWater>> LoadHighWater(SegmentId segment) override;
  absl::Status ScanLog(
      SegmentId segment, storage::LogPosition from,
      const std::function<void(storage::LogPosition, std::shared_ptr<const std::string>)>& visit)
      override;
  absl::StatusOr<std::string> ReadBatch(SegmentId segment, storage::LogPosition position) override;
  absl::StatusOr<std::string> ReadRecord(SegmentId segment, storage::LogPosition position,
                                         uint32_t offset, uint32_t size) override;
  absl::StatusOr<std::optional<page::PageImage>> ReadPage(SegmentId segment, PageNo page,
                                                          Lsn at_or_below) override;
  absl::Status WritePage(SegmentId segment, PageNo page, const page::PageImage& image) override;
  std::unique_ptr<storage::PageRun> BeginPageRun(SegmentId segment) override;
  absl::Status FlushPages() override;
  absl::StatusOr<std::optional<page::PageImage>> ReadFlushedPage(SegmentId segment, PageNo page,
                                                                 Lsn lsn) override;
  absl::StatusOr<std::vector<PageNo>> ListPages(SegmentId segment, PageNo from,
                                                size_t limit) override;
  absl::StatusOr<std::optional<PageNo>> ScanPages(
      SegmentId segment, PageNo from, size_t limit,
      const std::function<void(PageNo, Lsn, const absl::StatusOr<page::PageImage>&)>& visit)
      override;
  absl::Status DropPageVersions(SegmentId segment, PageNo page, Lsn below) override;
  absl::Status DropPageVersion(SegmentId segment, PageNo page, Lsn lsn) override;

  absl::Status Adopt(const storage::StoreWrite& write) override;
  // The weakest witness: it learns marks only when a frame is damaged (journal_damage.cc).
  void NoteMarks(const std::vector<storage::LogHighWater>& marks) override {}
  absl::Status JournalRemoved() override { return absl::OkStatus(); }
  absl::Status error() const override;
  absl::Status Fail(absl::Status error) override;
  // The journal's files on the same disk.
  std::unique_ptr<storage::JournalFiles> JournalFiles();
  // Reads of those take time from now on.
  void EndStart() { has_started_ = true; }

  // `failures` gives the number of rounds of collection that have failed on this store.
  void WatchCollection(std::function<uint64_t()> failures) {
    collect_failures_ = std::move(failures);
  }
  // `is_damaged` says whether a segment on this store knows that it lacks records.
  void WatchDamage(std::function<bool()> is_damaged) { is_damaged_ = std::move(is_damaged); }
  // The process dies: counts what it leaves half done.
  void CountInterrupted();

 private:
  class Run;

  // Waits for a read, now and then; an error once the process is dead.
  absl::Status Read();
  // A round of collection that fails between the read of a lost page write and the next read has
  // found the loss by its read-back. No other step of a round fails on a missing version.
  void CountFoundLoss();

  Sim& sim_;
  SimDisk& disk_;
  std::map<SegmentId, uint64_t> drops_;  // how often each segment was dropped
  bool has_started_ = false;
  bool has_flushed_ = false;    // page versions, since the log was last collected
  bool has_collected_ = false;  // and the versions that this replaced are there yet
  std::function<bool()> is_damaged_;
  bool was_damaged_ = false;  // when the files that are set aside were last listed
  std::function<uint64_t()> collect_failures_;
  std::optional<uint64_t> failures_at_lost_read_;  // set if the last read met a lost write
};

}  // namespace sextant::simulation
