// See layout.h. A pair is an extent of the engine and the extent of the logs that follows it.
#include "common/raw/layout.h"

#include <algorithm>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::raw {
namespace {

// https://www.sqlite.org/fileformat2.html, section 1.3: 20 bytes at offset 72 are reserved.
constexpr size_t kRawMarkOffset = 72;
constexpr std::string_view kRawMark = "sextant raw volume\n";
constexpr size_t kLayoutVersionOffset = kRawMarkOffset + kRawMark.size();
constexpr char kLayoutVersion = 1;
static_assert(kLayoutVersionOffset == 91);

constexpr uint64_t kPairBytes = 2 * kExtentBytes;
constexpr uint64_t kFirstPair = kSystemBytes / kPairBytes;
constexpr uint64_t kSettingPair = (uint64_t{1} << 30) / kPairBytes;

}  // namespace

bool IsRawHeader(std::string_view header_page) {
  return header_page.size() > kLayoutVersionOffset &&
         header_page.substr(kRawMarkOffset).starts_with(kRawMark);
}

void MarkAsRaw(std::string* header_page) {
  header_page->replace(kRawMarkOffset, kRawMark.size(), kRawMark);
  (*header_page)[kLayoutVersionOffset] = kLayoutVersion;
}

absl::Status CheckVersion(std::string_view header_page) {
  if (!IsRawHeader(header_page) || header_page[kLayoutVersionOffset] == kLayoutVersion) {
    return absl::OkStatus();
  }
  return absl::UnimplementedError(
      Text("this raw volume has version ", static_cast<uint8_t>(header_page[kLayoutVersionOffset]),
           " of the layout, which this release does not know: upgrade Sextant"));
}

PageNo PageMap::ToPhysical(uint64_t page) const {
  if (is_identity() || page > UINT64_MAX / 4) return PageNo(page);
  uint64_t pair = kFirstPair + page / extent_pages_;
  if (pair >= kSettingPair) ++pair;
  return PageNo((2 * pair + static_cast<uint64_t>(owner_)) * extent_pages_ + page % extent_pages_);
}

std::optional<uint64_t> PageMap::FromPhysical(PageNo page) const {
  const uint64_t number = CountAmong(page.value());
  return ToPhysical(number) == page ? std::optional(number) : std::nullopt;
}

uint64_t PageMap::CountAmong(uint64_t physical_pages) const {
  if (is_identity()) return physical_pages;
  const uint64_t pair = physical_pages / (2 * extent_pages_);
  if (pair < kFirstPair) return 0;
  const uint64_t whole = (pair - kFirstPair - (pair > kSettingPair ? 1 : 0)) * extent_pages_;
  if (pair == kSettingPair) return whole;
  const uint64_t begin = static_cast<uint64_t>(owner_) * extent_pages_;
  const uint64_t within = physical_pages % (2 * extent_pages_);
  return whole + std::clamp(within, begin, begin + extent_pages_) - begin;
}

absl::StatusOr<PageMap> PagesOfEngine(std::string_view header_page) {
  if (!IsRawHeader(header_page)) return PageMap();
  RETURN_IF_ERROR(CheckVersion(header_page));
  return PageMap(Owner::kEngine, static_cast<uint32_t>(header_page.size()));
}

}  // namespace sextant::raw
