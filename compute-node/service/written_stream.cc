// See written_stream.h.
#include "compute-node/service/written_stream.h"

#include <memory>
#include <utility>

#include "common/base/status.h"
#include "common/page/scratch.h"

namespace sextant::server {
namespace {

constexpr size_t kWrittenMessageBytes = 1 << 20;

}  // namespace

absl::Status WrittenStream::Run() {
  compute::ServedVolume& volume = use_->volume;
  ASSIGN_OR_RETURN(const std::unique_ptr<compute::ReadView> view,
                   use_->read_points.OpenWithLog(Lsn(request_.read_point())));
  ASSIGN_OR_RETURN(map_, use_->engine_pages.Await(request_.physical()));
  for (PageNo next = map_.ToPhysical(request_.first_page()); volume.geometry().Contains(next);) {
    RETURN_IF_ERROR(CheckWanted());
    ASSIGN_OR_RETURN(compute::WrittenPages written, volume.ReadWritten(*view, next));
    next = written.next;
    RETURN_IF_ERROR(SendAll(std::move(written)));
    view->Renew(kScanWork);
  }
  return absl::OkStatus();
}

absl::Status WrittenStream::SendAll(compute::WrittenPages written) {
  std::erase_if(written.pages, [this](const auto& entry) {
    return !map_.FromPhysical(entry.first).has_value() ||
           (request_.only_used() && page::IsBlank(entry.second.bytes));
  });
  for (auto next = written.pages.begin(); next != written.pages.end();) {
    v1::ScanWrittenResponse response;
    for (size_t bytes = 0; next != written.pages.end() && bytes < kWrittenMessageBytes; ++next) {
      auto& [number, image] = *next;
      bytes += image.bytes.size();
      v1::ScanWrittenResponse::Page* const page = response.add_pages();
      page->set_page(map_.CountAmong(number.value()));
      page->set_page_lsn(compute::LsnForClients(image).value());
      if (!request_.without_images()) page->set_image(std::move(image.bytes));
    }
    RETURN_IF_ERROR(Send(response));
  }
  return absl::OkStatus();
}

}  // namespace sextant::server
