// See written_pages.h.
#include "common/recovery/written_pages.h"

#include <set>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::compute {
namespace {

constexpr size_t kPagesPerReread = 32;

// Adds the pages in [request.from, end) that the group's log changes above `after`.
absl::Status AddLoggedPages(const SegmentReads& segment, const WrittenPagesRequest& request,
                            Lsn after, PageNo end, std::set<PageNo>* pages) {
  while (after < request.pg_lsn) {
    ASSIGN_OR_RETURN(const protocol::ReadLogReply reply,
                     segment.read_log({.segment = request.segment,
                                       .epoch = request.epoch,
                                       .after = after,
                                       .through = request.pg_lsn}));
    if (reply.scl < request.pg_lsn || (reply.records.empty() && !reply.is_last)) {
      return absl::UnavailableError(
          Text("the segment is not complete through lsn ", request.pg_lsn));
    }
    for (const log::RedoRecord& record : reply.records) {
      const PageNo page = record.header.page;
      if (page >= request.from && page < end) pages->insert(page);
    }
    if (reply.is_last) break;
    after = reply.records.back().header.lsn;
  }
  return absl::OkStatus();
}

// Replaces the versions of `stale` in `written` by those at the read point.
absl::Status Reread(const SegmentReads& segment, const WrittenPagesRequest& request,
                    const std::set<PageNo>& stale, WrittenPages* written) {
  for (auto next = stale.begin(); next != stale.end();) {
    protocol::ReadPagesRequest read{.segment = request.segment,
                                    .epoch = request.epoch,
                                    .read_point = request.read_point,
                                    .pg_lsn = request.pg_lsn,
                                    .is_last_resort = request.is_last_resort};
    while (next != stale.end() && read.pages.size() < kPagesPerReread) {
      read.pages.push_back(*next++);
    }
    ASSIGN_OR_RETURN(protocol::ReadPagesReply reply, segment.read_pages(read));
    for (size_t i = 0; i < reply.pages.size(); ++i) {
      if (reply.pages[i].lsn > Lsn()) written->pages[read.pages[i]] = std::move(reply.pages[i]);
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<WrittenPages> ReadWrittenPages(const SegmentReads& segment,
                                              const WrittenPagesRequest& request) {
  WrittenPages written{.next = request.group_end};
  if (request.pg_lsn == Lsn()) return written;
  ASSIGN_OR_RETURN(protocol::CopyPagesReply listed,
                   segment.copy_pages({.segment = request.segment,
                                       .epoch = request.epoch,
                                       .from = request.from,
                                       .is_last_resort = request.is_last_resort}));
  if (!listed.is_last) written.next = listed.next;
  std::set<PageNo> stale;
  for (auto& [page, image] : listed.pages) {
    if (image.lsn > request.read_point) {
      stale.insert(page);
    } else {
      written.pages[page] = std::move(image);
    }
  }
  RETURN_IF_ERROR(AddLoggedPages(segment, request, listed.read_point, written.next, &stale));
  RETURN_IF_ERROR(Reread(segment, request, stale, &written));
  return written;
}

}  // namespace sextant::compute
