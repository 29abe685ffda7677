// The layout of a raw volume: which of its pages belong to whom. Core.
//
// The volume begins with a small SQLite database, which holds its users and settings. Behind that,
// extents belong to the engine and to the record logs by turns, so both can grow without a limit.
// The archive's setting at 1 GiB belongs to neither. docs/design/formats.md, "Raw volumes".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/base/ids.h"

namespace sextant::raw {

inline constexpr PageNo kHeaderPage{0};
inline constexpr uint64_t kSystemBytes = 4 << 20;  // the most that the SQLite database may have
inline constexpr uint64_t kExtentBytes = 256 << 10;

// Whether a volume that begins with this page is raw, in any version of the layout.
bool IsRawHeader(std::string_view header_page);
// Marks the first page of a SQLite database, in bytes that SQLite neither reads nor changes.
void MarkAsRaw(std::string* header_page);
// UNIMPLEMENTED: the volume is raw, in a version that this release does not know.
absl::Status CheckVersion(std::string_view header_page);

enum class Owner : uint8_t { kEngine = 0, kLogs = 1 };

// Maps the page numbers of one owner to those of the volume, and keeps their order.
class PageMap {
 public:
  // All pages, under their own numbers.
  PageMap() = default;
  PageMap(Owner owner, uint32_t page_bytes)
      : owner_(owner), extent_pages_(kExtentBytes / page_bytes) {}

  bool is_identity() const { return extent_pages_ == 0; }
  // A number that no volume can hold stays one.
  PageNo ToPhysical(uint64_t page) const;
  // nullopt: the page belongs to somebody else.
  std::optional<uint64_t> FromPhysical(PageNo page) const;
  // How many of the first `physical_pages` pages belong to the owner.
  uint64_t CountAmong(uint64_t physical_pages) const;

 private:
  Owner owner_ = Owner::kEngine;
  uint64_t extent_pages_ = 0;
};

// The pages that a client of a volume with this first page may use.
absl::StatusOr<PageMap> PagesOfEngine(std::string_view header_page);

}  // namespace sextant::raw
