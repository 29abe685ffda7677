// See version_writer.h.
#include "storage-node/server/version_writer.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/page/scratch.h"

namespace sextant::storage {
namespace {

bool IsErased(const SegmentReader::Version& version) { return page::IsBlank(version.image.bytes); }

// Erased pages fill the memtable as whole pages, but count for a few bytes in a table. Compactions
// would therefore rewrite all of them after every few flushes.
bool IsErasure(std::span<const SegmentReader::Version> versions) {
  return 2 * std::ranges::count_if(versions, IsErased) > std::ssize(versions);
}

// A run that spanned a large gap would overlap the tables in it, which a compaction then rewrites.
// The small gaps of a raw volume have up to 512 pages.
bool AreClose(PageNo before, PageNo next) {
  constexpr uint64_t kLargestStep = 1024;
  return next - before <= kLargestStep;
}

}  // namespace

absl::Status VersionWriter::Write(std::span<const PageNo> pages,
                                  std::span<const SegmentReader::Version> versions, Shift* shift) {
  SEXTANT_CHECK(!pages.empty() && pages.size() == versions.size());
  // Logs and tables grow at their ends, so a run is looked for only there.
  const bool is_erasure = IsErasure(versions);
  const auto suits_run = [is_erasure](const SegmentReader::Version& version) {
    return version.is_new && (is_erasure || !version.had_base);
  };
  size_t run_begin = versions.size();
  while (run_begin > 0 && suits_run(versions[run_begin - 1]) &&
         (run_begin == versions.size() || AreClose(pages[run_begin - 1], pages[run_begin]))) {
    --run_begin;
  }
  if (run_begin > 0 || !AreClose(last_, pages.front())) RETURN_IF_ERROR(FinishRun());
  last_ = pages.back();
  if (run_ == nullptr && versions.size() - run_begin >= least_run_pages_) {
    run_ = store_.BeginPageRun(segment_);
  }
  for (size_t i = 0; i < versions.size(); ++i) {
    if (!versions[i].is_new) continue;
    const page::PageImage& image = versions[i].image;
    RETURN_IF_ERROR(run_ != nullptr && i >= run_begin
                        ? run_->Add(pages[i], image)
                        : store_.WritePage(segment_, pages[i], image));
    shift->Yield();
  }
  return absl::OkStatus();
}

absl::Status VersionWriter::FinishRun() {
  return run_ == nullptr ? absl::OkStatus() : std::exchange(run_, nullptr)->Finish();
}

absl::Status VersionWriter::Flush() {
  RETURN_IF_ERROR(FinishRun());
  return store_.FlushPages();
}

}  // namespace sextant::storage
