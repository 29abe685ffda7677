// See writer_appends.h.
#include "compute-node/volume/writer_appends.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"
#include "common/rpc/clock.h"
#include "common/rpc/logging.h"
#include "common/run/thread.h"
#include "compute-node/pages/inherited_pages.h"
#include "compute-node/pages/redo_bytes.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

// A page gets a full image after so many deltas that the image adds this much to each of them.
constexpr size_t kImageBytesPerDelta = 4;

// The pages of one step under the mutex: about a millisecond of work.
constexpr size_t kPartPages = 256;
constexpr absl::Duration kPartPause = absl::Microseconds(100);

}  // namespace

// A mini-transaction without LSNs. Its vectors have one entry for each changed page.
struct WriterAppends::Prepared {
  std::vector<PageWrite> writes;  // `after` is moved to `images`
  std::vector<page::PageChange> changes;
  std::vector<PageNo> pages;
  std::vector<std::shared_ptr<page::PageImage>> images;
  uint64_t bytes = 0;
  Lsn first_lsn, commit_lsn;  // set by AppendPart
};

// A large mini-transaction is appended and sent part by part, so that acknowledgements, reads and
// other sessions get the mutex in between. None of it is visible before its last part.
absl::StatusOr<Lsn> WriterAppends::Append(std::vector<PageWrite> writes, bool is_gathered) {
  RETURN_IF_ERROR(state_.CheckWrites());
  ASSIGN_OR_RETURN(Prepared mtr, Prepare(std::move(writes)));
  const size_t size = mtr.changes.size();
  if (size == 0) return state_.published_head();
  const size_t part = is_gathered ? size : kPartPages;
  const auto& waiting_writers = state_.options().waiting_writers;
  const size_t waiting = waiting_writers && !is_gathered ? waiting_writers() : 0;
  for (size_t begin = 0;; begin += part) {
    const size_t end = std::min(begin + part, size);
    WriterState::Lock lock = state_.lock();
    if (state_.is_shut_down()) return ShuttingDownError();
    RETURN_IF_ERROR(begin == 0 ? CheckFirstPart(mtr) : CheckLaterPart());
    AppendPart(&mtr, begin, end);
    JoinGroup(mtr.bytes, size > part ? 0 : waiting);
    if (is_gathered) return mtr.commit_lsn;  // the next step sends it
    state_.FinishStep(std::move(lock));
    if (end == size) return mtr.commit_lsn;
    // Otherwise this thread would have the mutex again before those that wait for it are awake.
    run::Pause(kPartPause);
  }
}

absl::StatusOr<WriterAppends::Prepared> WriterAppends::Prepare(
    std::vector<PageWrite> writes) const {
  const uint32_t page_bytes = state_.recovered().descriptor.geometry.page_bytes;
  Prepared mtr{.writes = std::move(writes)};
  std::erase_if(mtr.writes, [&](const PageWrite& write) {
    const bool frees = write.after.empty();
    if (!write.base || (!frees && write.after.size() != page_bytes)) return false;  // refused below
    // Segments have zeros for an inherited page, so no delta fits, and even equal bytes are news.
    const bool is_whole = frees || (is_branch() && IsInherited(*write.base));
    page::Diff diff = is_whole ? page::Diff{.is_full_image = true, .payload = write.after}
                               : page::DiffPages(write.base->bytes, write.after);
    if (frees ? page::IsBlank(write.base->bytes) : diff.payload.empty()) return true;
    mtr.bytes += RedoBytesOfRecord(diff.payload.size());
    mtr.pages.push_back(write.page);
    mtr.changes.push_back(
        {write.page, write.base->lsn, diff.is_full_image, std::move(diff.payload)});
    return false;
  });
  if (mtr.changes.size() != mtr.writes.size()) {
    return absl::InvalidArgumentError(
        Text("a page write has no base, or its page is not of ", page_bytes, " bytes"));
  }
  for (PageWrite& write : mtr.writes) {
    write.after.resize(page_bytes);  // a freed page has zeros
    mtr.images.push_back(
        std::make_shared<page::PageImage>(page::PageImage{Lsn(0), std::move(write.after)}));
  }
  return mtr;
}

bool WriterAppends::IsNewest(PageNo page, Lsn lsn) const {
  const WriterState::Lock lock = state_.lock();
  const auto newest = written_.find(page);
  return newest == written_.end() || newest->second.lsn == lsn;
}

absl::Status WriterAppends::CheckFirstPart(const Prepared& mtr) const {
  for (const PageWrite& write : mtr.writes) {
    // Any write of the mark would end the copy. The copier's own has an inherited base.
    if (is_branch() && write.page == CopyMarkPage(state_.writer().geometry()) &&
        write.base->lsn == Lsn() && !IsInherited(*write.base)) {
      return absl::InvalidArgumentError(
          "a branch can have an archive once its copy has ended: `sextant branch list` shows it");
    }
    const auto newest = written_.find(write.page);
    if (newest != written_.end() && newest->second.lsn != write.base->lsn) {
      return absl::AbortedError(Text("page ", write.page, " was changed at lsn ",
                                     newest->second.lsn, " after it was read at lsn ",
                                     write.base->lsn, ": start over"));
    }
  }
  RETURN_IF_ERROR(state_.writer().CheckAppend(mtr.bytes, mtr.pages));
  if (!is_between_parts_) return absl::OkStatus();
  return absl::AbortedError("a large mini-transaction is being appended: start over");
}

// The next recovery removes a mini-transaction that lacks its last part.
absl::Status WriterAppends::CheckLaterPart() const {
  return state_.writer().is_fenced() ? state_.error() : absl::OkStatus();
}

// A storage node makes a page from its last full image, so this bounds the time of a read.
void WriterAppends::BoundDeltas(const page::PageImage& after, page::PageChange* change) {
  uint32_t& deltas = written_[change->page].deltas;
  if (!change->is_full_image && ++deltas < after.bytes.size() / kImageBytesPerDelta) return;
  if (!std::exchange(change->is_full_image, true)) change->payload = after.bytes;
  deltas = 0;
}

void WriterAppends::AppendPart(Prepared* mtr, size_t begin, size_t end) {
  Writer& writer = state_.writer();
  const bool is_last = end == mtr->changes.size();
  const Lsn prev_lsn = writer.head();
  for (size_t i = begin; i < end; ++i) BoundDeltas(*mtr->images[i], &mtr->changes[i]);
  protocol::DurableStep time;
  if (is_last) time = history_.Stamp(mtr->images.back()->bytes, &mtr->changes.back());
  const Writer::Appended appended =
      writer.AppendPart(absl::MakeConstSpan(mtr->changes).subspan(begin, end - begin), is_last);
  for (size_t i = begin; i < end; ++i) {
    const Lsn lsn = appended.first_lsn + (i - begin);
    mtr->images[i]->lsn = lsn;
    written_[mtr->pages[i]].lsn = lsn;
    cache_.Publish(mtr->pages[i], std::move(mtr->images[i]));
  }
  if (begin == 0) mtr->first_lsn = appended.first_lsn;
  is_between_parts_ = !is_last;
  if (!is_last) return;
  time.vdl = mtr->commit_lsn = appended.commit_lsn;
  Publish({prev_lsn, mtr->first_lsn, mtr->commit_lsn, std::move(mtr->changes)}, time);
}

void WriterAppends::JoinGroup(uint64_t bytes, size_t waiting) {
  const Instant now = rpc::SteadyNow();
  group_.Add(bytes, waiting, now);
  state_.writer().HoldBatches(group_.is_open());
  ArmGroupTimer(now);
}

void WriterAppends::EndCommitGroup() {
  if (state_.published_head() == state_.published_vdl()) return;
  WriterState::Lock lock = state_.lock();
  if (!group_.is_open() || state_.is_shut_down()) return;
  group_.Close();
  state_.writer().HoldBatches(false);
  state_.FinishStep(std::move(lock));
}

// One timer serves all groups that open before it is due, because most of them close by themselves.
void WriterAppends::ArmGroupTimer(Instant now) {
  if (!group_.is_open() || std::exchange(has_group_timer_, true)) return;
  timers_.After(group_.deadline() - now, [this] {
    WriterState::Lock lock = state_.lock();
    has_group_timer_ = false;
    if (state_.is_shut_down()) return;
    const Instant due = rpc::SteadyNow();
    group_.Tick(due);
    state_.writer().HoldBatches(group_.is_open());
    ArmGroupTimer(due);
    state_.FinishStep(std::move(lock));
  });
}

absl::Status WriterAppends::AppendCopy(Lsn first_lsn, std::vector<page::PageChange>* changes) {
  RETURN_IF_ERROR(state_.CheckOpen());
  std::vector<PageNo> pages;
  uint64_t bytes = 0;
  for (const page::PageChange& change : *changes) {
    pages.push_back(change.page);
    bytes += RedoBytesOfRecord(change.payload.size());
  }
  WriterState::Lock lock = state_.lock();
  if (state_.is_shut_down()) return ShuttingDownError();
  Writer& writer = state_.writer();
  if (first_lsn < writer.next_lsn()) {
    return absl::InvalidArgumentError(
        Text("lsn ", first_lsn, " was already appended: lsn ", writer.next_lsn(), " is next"));
  }
  writer.SkipTo(first_lsn);
  RETURN_IF_ERROR(writer.CheckAppend(bytes, pages));
  const Lsn prev_lsn = writer.head();
  const Writer::Appended appended = writer.Append(*changes);
  for (size_t i = 0; i < changes->size(); ++i) {
    const auto fits = cache_.Apply((*changes)[i], appended.first_lsn + i, /*is_notice=*/false);
    if (fits.ok()) continue;
    spdlog::error("reading a copied page again{}", rpc::Fields("error", fits.status()));
  }
  // If the log does not tell the commit's time, the present is an upper bound for it.
  const page::PageChange& last = changes->back();
  const auto time_us = copied_stamps_.Next(page::ReadTimeStamp(last.payload, last.is_full_image));
  Publish({prev_lsn, appended.first_lsn, appended.commit_lsn, std::move(*changes)},
          {appended.commit_lsn, time_us.value_or(absl::ToUnixMicros(run::WallTime())), !time_us});
  state_.FinishStep(std::move(lock));
  return absl::OkStatus();
}

// All of the mini-transaction has its LSNs, and its pages are in the cache.
void WriterAppends::Publish(AppendedMtr mtr, const protocol::DurableStep& time) {
  state_.PublishHead(mtr.commit_lsn);
  history_.Appended(time);
  ring_.Push(std::move(mtr), state_.writer().vdl());
}

}  // namespace sextant::compute
