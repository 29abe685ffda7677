// See written_stream.h.
#include "compute-node/service/written_stream.h"

#include <memory>
#include <utility>

#include "common/base/status.h"

namespace sextant::server {
namespace {

constexpr size_t kWrittenMessageBytes = 1 << 20;

}  // namespace

WrittenStream* WrittenStream::Start(grpc::CallbackServerContext* context, VolumeUse use,
                                    const v1::ScanWrittenRequest& request, auth::Login login) {
  auto* const stream = new WrittenStream(context, std::move(use), request);
  stream->Begin(std::move(login));
  return stream;
}

absl::Status WrittenStream::Run() {
  compute::ServedVolume& volume = use_->volume;
  ASSIGN_OR_RETURN(const std::unique_ptr<compute::ReadView> view,
                   use_->read_points.OpenWithLog(read_point_));
  for (PageNo next = first_; volume.geometry().Contains(next);) {
    RETURN_IF_ERROR(CheckWanted());
    ASSIGN_OR_RETURN(compute::WrittenPages written, volume.ReadWritten(*view, next));
    next = written.next;
    RETURN_IF_ERROR(SendAll(std::move(written)));
  }
  return absl::OkStatus();
}

absl::Status WrittenStream::SendAll(compute::WrittenPages written) {
  for (auto next = written.pages.begin(); next != written.pages.end();) {
    v1::ScanWrittenResponse response;
    for (size_t bytes = 0; next != written.pages.end() && bytes < kWrittenMessageBytes; ++next) {
      auto& [number, image] = *next;
      bytes += image.bytes.size();
      v1::ScanWrittenResponse::Page* const page = response.add_pages();
      page->set_page(number.value());
      page->set_page_lsn(image.lsn.value());
      page->set_image(std::move(image.bytes));
    }
    RETURN_IF_ERROR(Send(response));
  }
  return absl::OkStatus();
}

}  // namespace sextant::server
