// See log_view.h.
#include "compute-node/service/log_view.h"

#include <string>

#include "common/base/status.h"
#include "compute-node/service/await_current.h"

namespace sextant::server {

absl::StatusOr<std::unique_ptr<LogView>> LogView::Open(compute::ServedVolume* volume) {
  RETURN_IF_ERROR(volume->CheckOpen());
  ASSIGN_OR_RETURN(std::unique_ptr<compute::ReadView> pages, volume->OpenView(volume->vdl()));
  auto view = std::make_unique<LogView>(volume, std::move(pages));
  view->space_ = records::LogSpace::Open(view.get());
  RETURN_IF_ERROR(view->space_.status());
  return view;
}

absl::StatusOr<std::unique_ptr<LogView>> LogView::OpenCurrent(VolumeBackend* backend) {
  RETURN_IF_ERROR(AwaitCurrent(backend));
  return Open(&backend->volume);
}

// A small volume ends before the directory of the logs, until the first log is opened.
absl::StatusOr<compute::PageRef> LogView::Get(PageNo page) {
  const volume::Geometry geometry = volume_.geometry();
  if (geometry.Contains(page)) return volume_.ReadPage(*view_, page);
  return std::make_shared<const page::PageImage>(
      page::PageImage{Lsn(), std::string(geometry.page_bytes, '\0')});
}

}  // namespace sextant::server
