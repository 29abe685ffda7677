// The pages of a segment that had been written at a read point, a few at a time. Core.
//
// CopyPages lists pages without looking at those that were never written. It answers as of the VDL
// that the segment was told, which may lie on either side of the read point. The log names what a
// listing that is too old lacks, and a page that is too new is read again.
#pragma once

#include <functional>
#include <map>

#include "absl/status/statusor.h"
#include "common/protocol/storage_messages.h"

namespace sextant::compute {

// Calls to one storage node. Each returns when it has its answer.
struct SegmentReads {
  template <typename Reply, typename Request>
  using Call = std::function<absl::StatusOr<Reply>(const Request&)>;

  Call<protocol::CopyPagesReply, protocol::CopyPagesRequest> copy_pages;
  Call<protocol::ReadLogReply, protocol::ReadLogRequest> read_log;
  Call<protocol::ReadPagesReply, protocol::ReadPagesRequest> read_pages;
};

struct WrittenPagesRequest {
  SegmentId segment;
  VolumeEpoch epoch;
  Lsn read_point;
  Lsn pg_lsn;  // no record of the group lies between this LSN and the read point
  PageNo from;
  PageNo group_end;             // the first page of the next group
  bool is_last_resort = false;  // as in the requests to the segment
};

// All written pages from the request's `from` up to `next`. There may be none.
struct WrittenPages {
  std::map<PageNo, page::PageImage> pages;
  PageNo next;
};

// After an error, another member of the group may be asked.
absl::StatusOr<WrittenPages> ReadWrittenPages(const SegmentReads& segment,
                                              const WrittenPagesRequest& request);

}  // namespace sextant::compute
