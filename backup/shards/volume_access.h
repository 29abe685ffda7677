// VolumeAccess is the part of client::Volume that a split uses, so that the simulator can run one.
// Its methods are described in client/volume.h.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/volume.h"

namespace sextant::backup {

class VolumeAccess {
 public:
  virtual ~VolumeAccess() = default;

  virtual absl::StatusOr<client::VolumeFacts> Facts() = 0;
  virtual absl::StatusOr<std::unique_ptr<client::ReadPoint>> Hold() = 0;
  virtual absl::StatusOr<client::Page> ReadPage(uint64_t page, const client::ReadPoint& at) = 0;
  virtual absl::Status ReadPages(uint64_t first, uint64_t count, uint64_t read_point,
                                 const client::Volume::TakePage& take) = 0;
  virtual absl::StatusOr<uint64_t> Append(std::vector<client::PageEdit> edits) = 0;
  virtual std::unique_ptr<client::LogTail> Tail(uint64_t after_lsn) = 0;
};

// Reaches the volume of these compute nodes.
using OpenVolume = std::function<std::unique_ptr<VolumeAccess>(std::vector<std::string> nodes,
                                                               const client::VolumeOptions&)>;
std::unique_ptr<VolumeAccess> OpenOverNetwork(std::vector<std::string> nodes,
                                              const client::VolumeOptions& options);

}  // namespace sextant::backup
