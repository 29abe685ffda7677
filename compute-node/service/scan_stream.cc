// See scan_stream.h.
#include "compute-node/service/scan_stream.h"

#include <algorithm>
#include <memory>

#include "common/base/status.h"
#include "common/page/scratch.h"
#include "compute-node/service/await_current.h"

namespace sextant::server {
namespace {

constexpr uint64_t kMessageBytes = 1 << 20;
// Nobody looks at a screen meanwhile, and a busy cluster must not cost hours of copying.
constexpr absl::Duration kTimeout = absl::Minutes(5);
constexpr uint64_t kAheadBytes = 4 << 20;  // asked of segments before they are needed

}  // namespace

absl::StatusOr<Lsn> ScanStream::ChooseReadPoint() {
  compute::ServedVolume& volume = use_->volume;
  if (request_.read_point() > 0) return Lsn(request_.read_point());
  if (request_.as_of_lsn() > 0) return volume.AsOfLsn(Lsn(request_.as_of_lsn()));
  // A writer that was succeeded knows neither the newest commit nor the one of a recent time.
  RETURN_IF_ERROR(AwaitCurrent(&*use_));
  if (request_.as_of_time_us() == 0) return volume.vdl();
  return volume.AsOfTime(absl::FromUnixMicros(request_.as_of_time_us()));
}

uint64_t ScanStream::PageAt(uint64_t position) const {
  return request_.pages().empty() ? position : request_.pages(static_cast<int>(position));
}

void ScanStream::FetchAhead(const compute::ReadView& view, uint64_t end) {
  std::vector<PageNo> pages;
  for (; fetched_ < end; ++fetched_) pages.push_back(map_.ToPhysical(PageAt(fetched_)));
  use_->volume.PrefetchScan(view, pages);
}

absl::Status ScanStream::Fill(const compute::ReadView& view, uint64_t first, uint64_t count,
                              v1::ScanResponse* out) {
  out->set_first(PageAt(first));
  for (uint64_t at = first; at < first + count; ++at) {
    if (!request_.pages().empty()) out->add_pages(PageAt(at));
    ASSIGN_OR_RETURN(const compute::PageRef page,
                     use_->volume.ReadPage(view, map_.ToPhysical(PageAt(at))));
    out->add_images(page::IsBlank(page->bytes) ? std::string() : page->bytes);
  }
  return absl::OkStatus();
}

absl::Status ScanStream::Run() {
  compute::ServedVolume& volume = use_->volume;
  RETURN_IF_ERROR(volume.CheckOpen());
  ASSIGN_OR_RETURN(const Lsn read_point, ChooseReadPoint());
  ASSIGN_OR_RETURN(const std::unique_ptr<compute::ReadView> view,
                   use_->read_points.OpenWithLog(read_point));
  view->SetPatience(kTimeout);
  const volume::Geometry geometry = volume.geometry();
  ASSIGN_OR_RETURN(map_, use_->engine_pages.Await(request_.physical()));
  const uint64_t page_count = map_.CountAmong(geometry.PageCount());
  uint64_t begin = std::min(request_.first_page(), page_count);
  const uint64_t rest = page_count - begin;
  uint64_t end =
      begin + (request_.page_count() == 0 ? rest : std::min(request_.page_count(), rest));
  if (!request_.pages().empty()) {
    if (*std::max_element(request_.pages().begin(), request_.pages().end()) >= page_count)
      return absl::OutOfRangeError("a listed page is beyond the volume's end");
    begin = 0;
    end = request_.pages().size();
  }
  const uint64_t step = kMessageBytes / geometry.page_bytes;
  fetched_ = begin;
  for (uint64_t first = begin; first < end; first += step) {
    const uint64_t count = std::min(step, end - first);
    FetchAhead(*view, std::min(end, first + count + kAheadBytes / geometry.page_bytes));
    v1::ScanResponse response;
    response.set_read_point(read_point.value());
    response.set_page_bytes(geometry.page_bytes);
    RETURN_IF_ERROR(Fill(*view, first, count, &response));
    RETURN_IF_ERROR(Send(response));
    view->Renew(kScanWork);
  }
  return absl::OkStatus();
}

}  // namespace sextant::server
