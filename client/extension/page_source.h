// PageSource: a volume's pages, as the extension needs them. The seam between SQLite and the
// network.
//
// Thread-safe: connections of many threads share one.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/volume.h"

namespace sextant::extension {

// A version of a page that stays valid while held. It is right for every read point from its LSN to
// its read point.
using PageRef = std::shared_ptr<const client::Page>;

class PageSource {
 public:
  virtual ~PageSource() = default;
  // The newest version, with the read point that it is of.
  virtual absl::StatusOr<client::Page> ReadNewest(uint64_t page) = 0;
  virtual absl::StatusOr<client::Page> ReadAt(uint64_t page, uint64_t read_point) = 0;
  // Many in one round trip, in order of number. UNIMPLEMENTED: the node cannot do that.
  using Take = std::function<void(uint64_t page, client::Page version)>;
  virtual absl::Status ReadMany(const std::vector<uint64_t>& pages, uint64_t read_point,
                                const Take& take) = 0;
  // Keeps all pages readable as of a moment.
  virtual absl::StatusOr<std::unique_ptr<client::ReadPoint>> Hold(const client::Moment& moment) = 0;
};

}  // namespace sextant::extension
