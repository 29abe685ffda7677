// See version_writer.h.
#include "storage-node/server/version_writer.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/page/scratch.h"

namespace sextant::storage {
namespace {

constexpr size_t kRunPagesPerSample = 256;

// Among new pages, a few replaced ones would make the table overlap another, and miss the last
// level. Erased pages count as replaced, because they would fill the memtable as whole pages.
bool AreMostlyReplaced(std::span<const SegmentReader::Version> versions) {
  const auto is_replaced = [](const SegmentReader::Version& version) {
    return version.had_base || page::IsBlank(version.image.bytes);
  };
  return 2 * std::ranges::count_if(versions, is_replaced) > std::ssize(versions);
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
  const bool are_replaced = AreMostlyReplaced(versions);
  const auto suits_run = [are_replaced](const SegmentReader::Version& version) {
    return are_replaced || (version.is_new && !version.had_base);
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
    run_pages_ = 0;
  }
  for (size_t i = 0; i < versions.size(); ++i) {
    if (!versions[i].is_new) continue;
    const page::PageImage& image = versions[i].image;
    const bool is_in_run = run_ != nullptr && i >= run_begin;
    if (is_in_run && run_pages_++ % kRunPagesPerSample != 0) verified_.push_back(pages[i]);
    RETURN_IF_ERROR(is_in_run ? run_->Add(pages[i], image)
                              : store_.WritePage(segment_, pages[i], image));
    shift->Yield();
  }
  return absl::OkStatus();
}

std::vector<PageVersion> VersionWriter::Unverified(std::span<const PageVersion> versions) const {
  std::vector<PageVersion> rest;
  for (const PageVersion& version : versions) {
    if (!std::ranges::binary_search(verified_, version.page)) rest.push_back(version);
  }
  return rest;
}

absl::Status VersionWriter::FinishRun() {
  return run_ == nullptr ? absl::OkStatus() : std::exchange(run_, nullptr)->Finish();
}

absl::Status VersionWriter::Flush() {
  RETURN_IF_ERROR(FinishRun());
  return store_.FlushPages();
}

}  // namespace sextant::storage
