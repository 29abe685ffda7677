// See volume_access.h.
#include "backup/shards/volume_access.h"

#include <utility>

namespace sextant::backup {
namespace {

class NetworkVolume final : public VolumeAccess {
 public:
  NetworkVolume(std::vector<std::string> nodes, const client::VolumeOptions& options)
      : volume_(std::move(nodes), options) {}

  absl::StatusOr<client::VolumeFacts> Facts() override { return volume_.Facts(); }
  absl::StatusOr<std::unique_ptr<client::ReadPoint>> Hold() override { return volume_.Hold(); }
  absl::StatusOr<client::Page> ReadPage(uint64_t page, const client::ReadPoint& at) override {
    return volume_.ReadPage(page, at);
  }
  absl::Status ReadPages(uint64_t first, uint64_t count, uint64_t read_point,
                         const client::Volume::TakePage& take) override {
    return volume_.ReadPages(first, count, read_point, take);
  }
  absl::StatusOr<uint64_t> Append(std::vector<client::PageEdit> edits) override {
    return volume_.Append(std::move(edits));
  }
  std::unique_ptr<client::LogTail> Tail(uint64_t after_lsn) override {
    return volume_.Tail(after_lsn);
  }

 private:
  client::Volume volume_;
};

}  // namespace

std::unique_ptr<VolumeAccess> OpenOverNetwork(std::vector<std::string> nodes,
                                              const client::VolumeOptions& options) {
  return std::make_unique<NetworkVolume>(std::move(nodes), options);
}

}  // namespace sextant::backup
