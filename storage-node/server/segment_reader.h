// SegmentReader: carries out what a segment planned, outside its lock. Runs on the calling thread.
//
// A page is the newest stored version at or below the read point and the records above it, each
// verified. A stored version that fails its checksum is passed over and the page made from the log,
// if that still reaches so far back; a damaged record has no such substitute here. What cannot be
// made whole is DATA_LOSS, never an older version and never zeros. A read that a round of
// collection overtook (its base was too old, or its records vanished) is planned anew.
// The records of all pages of a request are read in the order of the log, so that one read serves
// those of a batch. Internal to server/.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage-node/scheduler/scheduler.h"
#include "storage-node/segment/page_fold.h"
#include "storage-node/server/damage_book.h"
#include "storage-node/server/node_counters.h"
#include "storage-node/server/segment_slot.h"
#include "storage-node/store/segment_store.h"

namespace sextant::storage {

class SegmentReader {
 public:
  // `on_write_error` is told when keeping a page version failed. Pointers outlive the reader.
  SegmentReader(SegmentStore* store, StorageNodeCounters* counters, DamageBook* book,
                int store_page_after_records, std::function<void(absl::Status)> on_write_error);

  absl::StatusOr<protocol::ReadPagesReply> ReadPages(SegmentSlot* slot,
                                                     const protocol::ReadPagesRequest& request);
  absl::StatusOr<protocol::ReadLogReply> ReadLog(SegmentSlot* slot,
                                                 const protocol::ReadLogRequest& request);
  struct Version {
    page::PageImage image;
    bool is_new = false;    // not stored yet, or only damaged
    bool had_base = false;  // some version of the page may be stored
  };
  // The pages as of `through`, for keeping. The log start must not move meanwhile. `shift` yields
  // between the reads of the log.
  absl::StatusOr<std::vector<Version>> MakeVersions(SegmentSlot* slot,
                                                    std::span<const PageNo> pages, Lsn through,
                                                    Shift* shift);

 private:
  struct Base {
    std::optional<page::PageImage> image;
    bool is_damaged = false;  // there was a newer one, and it must be replaced
    Lsn lsn() const { return image ? image->lsn : Lsn(); }
  };
  // A record, and the index of its page among those that are made together.
  struct PlannedRecord {
    RecordLocation at;
    size_t page = 0;
  };
  // Reads as long as rounds of collection get in the way.
  template <typename Reply, typename Read>
  absl::StatusOr<Reply> Retrying(SegmentSlot* slot, Read read);
  // ABORTED: the log start is not `log_start` any more.
  absl::StatusOr<protocol::ReadPagesReply> TryReadPages(SegmentSlot* slot,
                                                        const protocol::ReadPagesRequest& request,
                                                        Lsn log_start);
  absl::StatusOr<protocol::ReadLogReply> TryReadLog(SegmentSlot* slot,
                                                    const protocol::ReadLogRequest& request);
  absl::StatusOr<std::vector<Base>> ReadBases(const SegmentSlot& slot,
                                              std::span<const PageNo> pages, Lsn read_point,
                                              Lsn log_start);
  Base BaseBelowDamage(const SegmentSlot& slot, PageNo page, Lsn read_point, Lsn log_start,
                       const absl::Status& damage);
  // Takes the images of `bases`. `shift` is null for a request, which does not rest.
  absl::StatusOr<std::vector<PageFold>> MakePages(SegmentSlot* slot,
                                                  const std::vector<PageReadPlan>& plans,
                                                  std::vector<Base>* bases, Shift* shift);
  // Records that lie close together in one batch. They are verified, and damage is reported.
  absl::Status ApplyRun(SegmentSlot* slot, std::span<const PlannedRecord> run,
                        std::vector<PageFold>* folds);
  void Keep(const SegmentSlot& slot, PageNo page, const page::PageImage& image);

  SegmentStore* const store_;
  StorageNodeCounters* const counters_;
  DamageBook* const book_;
  const int store_page_after_records_;
  const std::function<void(absl::Status)> on_write_error_;
};

}  // namespace sextant::storage
