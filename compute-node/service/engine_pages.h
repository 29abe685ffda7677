// EnginePages: which pages the clients of VolumeService may use, as the volume's first page says.
//
// Whether a volume is raw is settled when that page is first written, so it is read only until
// then. Thread-safe; internal to server/.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/raw/layout.h"
#include "compute-node/volume/served_volume.h"

namespace sextant::server {

class EnginePages {
 public:
  explicit EnginePages(compute::ServedVolume* volume) : volume_(*volume) {}

  // The map fits every view that was opened before the call. `found` runs inside the call or on a
  // transport's thread, and its caller keeps the volume until then.
  using Found = std::function<void(const absl::StatusOr<raw::PageMap>&)>;
  void Find(bool is_physical, absl::Duration patience, Found found);
  // The same, and blocks.
  absl::StatusOr<raw::PageMap> Await(bool is_physical);
  // nullopt: no Find has settled it yet.
  std::optional<bool> is_raw() const {
    const Kind kind = kind_;
    return kind == Kind::kUnsettled ? std::nullopt : std::optional(kind == Kind::kRaw);
  }

 private:
  enum class Kind : uint8_t { kUnsettled, kPlain, kRaw };

  compute::ServedVolume& volume_;
  std::atomic<Kind> kind_{Kind::kUnsettled};
};

// The physical page. OUT_OF_RANGE: it is beyond the end of the volume.
absl::StatusOr<PageNo> PageWithin(const volume::Geometry& geometry, const raw::PageMap& map,
                                  uint64_t page);

}  // namespace sextant::server
