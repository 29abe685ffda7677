// LogView: the record logs as of the newest durable commit. Its reads block. Internal to server/.
#pragma once

#include <memory>

#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "compute-node/records/log_space.h"
#include "compute-node/service/volume_backend.h"

namespace sextant::server {

class LogView final : private records::PageSource {
 public:
  // `volume` outlives the view.
  static absl::StatusOr<std::unique_ptr<LogView>> Open(compute::ServedVolume* volume);
  // On the writer, it first proves that this node still is the writer.
  static absl::StatusOr<std::unique_ptr<LogView>> OpenCurrent(VolumeBackend* backend);

  LogView(compute::ServedVolume* volume, std::unique_ptr<compute::ReadView> view)
      : volume_(*volume), view_(std::move(view)) {}

  records::LogSpace* space() { return &*space_; }
  Lsn read_point() const { return view_->read_point(); }

 private:
  absl::StatusOr<compute::PageRef> Get(PageNo page) override;
  void Prefetch(const std::vector<PageNo>& pages) override { volume_.Prefetch(*view_, pages); }

  compute::ServedVolume& volume_;
  const std::unique_ptr<compute::ReadView> view_;
  absl::StatusOr<records::LogSpace> space_;
};

}  // namespace sextant::server
