// See page_copier.h.
#include "storage-node/server/page_copier.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "common/base/status.h"

namespace sextant::storage {
namespace {

// The length of a reply's first run. The next has this many numbers for each page that was found,
// so that few numbers are read in vain where pages are scattered.
constexpr uint64_t kFirstRunPages = 64, kRunGrowth = 4;
// At least so many are looked at for one reply, however few of them have changed.
constexpr uint64_t kPagesLookedAt = 1024;

}  // namespace

PageNo EndOfStoredPages(SegmentStore* store, const SegmentSlot& slot) {
  PageNo low = slot.first_page, high = slot.end_page;
  while (low < high) {
    const PageNo middle = low + (high - low) / 2;
    const absl::StatusOr<std::vector<PageNo>> found = store->ListPages(slot.id, middle, 1);
    if (found.ok() && !found->empty()) {
      low = found->front().Next();
    } else {
      high = middle;
    }
  }
  return low;
}

absl::StatusOr<PageCopyPlan> PageCopier::Plan(SegmentSlot* slot,
                                              const protocol::CopyPagesRequest& request) {
  const std::lock_guard<std::mutex> lock(slot->mutex);
  return slot->segment.PlanPageCopy(request, /*limit=*/1, keeps_history_);
}

// The log is asked first, because collection moves pages from there to the store.
absl::StatusOr<std::optional<PageNo>> PageCopier::FindNext(SegmentSlot* slot,
                                                           protocol::CopyPagesRequest request,
                                                           const protocol::CopyPagesReply& reply) {
  request.from = reply.next;
  ASSIGN_OR_RETURN(PageCopyPlan plan, Plan(slot, request));
  if (plan.pg_lsn < reply.pg_lsn) {
    return absl::UnavailableError("the read point for copies has moved back: ask again");
  }
  if (plan.has_stored) {
    ASSIGN_OR_RETURN(const std::vector<PageNo> stored, store_->ListPages(slot->id, reply.next, 1));
    plan.pages.insert(plan.pages.end(), stored.begin(), stored.end());
  }
  // What was listed may be nothing but what a drop left.
  if (slot->is_dropped) return absl::NotFoundError("the segment was dropped meanwhile");
  return plan.pages.empty() ? std::nullopt : std::optional(std::ranges::min(plan.pages));
}

absl::StatusOr<uint64_t> PageCopier::AddRun(SegmentSlot* slot,
                                            const protocol::CopyPagesRequest& request,
                                            uint64_t count, protocol::CopyPagesReply* reply) {
  protocol::ReadPagesRequest read{.segment = request.segment,
                                  .epoch = request.epoch,
                                  .read_point = reply->read_point,
                                  .pg_lsn = reply->pg_lsn,
                                  .is_last_resort = request.is_last_resort};
  for (uint64_t i = 0; i < count; ++i) read.pages.push_back(reply->next + i);
  ASSIGN_OR_RETURN(protocol::ReadPagesReply found, reader_->ReadPages(slot, read));
  uint64_t existing = 0;
  for (uint64_t i = 0; i < count; ++i) {
    page::PageImage& image = found.pages[i];
    existing += image.lsn > Lsn() ? 1 : 0;
    if (image.lsn > request.changed_after)
      reply->pages.push_back({read.pages[i], std::move(image)});
  }
  reply->next = reply->next + count;
  return existing;
}

absl::StatusOr<protocol::CopyPagesReply> PageCopier::CopyPages(
    SegmentSlot* slot, const protocol::CopyPagesRequest& request) {
  ASSIGN_OR_RETURN(const PageCopyPlan plan, Plan(slot, request));
  protocol::CopyPagesReply reply{
      .read_point = plan.read_point, .pg_lsn = plan.pg_lsn, .next = request.from, .is_last = false};
  if (request.from <= slot->first_page) {
    reply.end = std::max(plan.log_end, EndOfStoredPages(store_, *slot));
    reply.log_bytes_per_lsn = plan.log_bytes_per_lsn;
  }
  const uint64_t room = std::max<uint64_t>(request.max_bytes / slot->page_bytes, 1);
  uint64_t to_look_at = std::max(room, kPagesLookedAt);
  uint64_t run = kFirstRunPages, longest_run = to_look_at;
  // After an error, such as damage or a collection, what was made so far is still good.
  const auto so_far = [&reply](const absl::Status& error) {
    return reply.pages.empty() ? absl::StatusOr<protocol::CopyPagesReply>(error) : std::move(reply);
  };
  while (true) {
    const absl::StatusOr<std::optional<PageNo>> next = FindNext(slot, request, reply);
    if (!next.ok()) return so_far(next.status());
    reply.is_last = !next->has_value();
    reply.next = next->value_or(reply.next);
    if (reply.is_last || reply.pages.size() == room || to_look_at == 0) return reply;
    const uint64_t count = std::min(
        {run, longest_run, to_look_at, room - reply.pages.size(), slot->end_page - reply.next});
    const absl::StatusOr<uint64_t> existing = AddRun(slot, request, count, &reply);
    if (existing.ok()) {
      to_look_at -= count;
      run = std::max<uint64_t>(kRunGrowth * *existing, 1);
    } else if (count > 1) {
      longest_run = 1;  // The pages before a damaged one are still given.
    } else {
      return so_far(existing.status());
    }
  }
}

}  // namespace sextant::storage
