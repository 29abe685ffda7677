// See time_stamp.h. A "filler" is a range that changes nothing. The compact form needs one long
// unchanged stretch of the page; the scattered form is larger and fits any pattern of changes.
#include "common/page/time_stamp.h"

#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/coding.h"

namespace sextant::page {
namespace {

using Ranges = std::vector<ByteRange>;

// The least distance between two ranges of DiffPages.
constexpr size_t kPlainGap = 9;
// Compact form: a digit is a filler at gap kPlainGap + digit, which fits a varint of one byte. The
// gap of one more filler gives the number of digits; kLongMarker stands for kLongDigits.
constexpr uint64_t kCompactBase = 128 - kPlainGap;
constexpr size_t kLongMarker = 4;
constexpr size_t kLongDigits = 8;
// Scattered form: the first filler behind a range has gap kScatteredGap + digit.
constexpr uint64_t kScatteredBase = 4;
constexpr size_t kScatteredGap = kLongMarker + 1;
constexpr size_t kMostScatteredDigits = 28;
constexpr size_t kLargestPage = 65536;

size_t EndOf(const ByteRange& range) { return range.offset + range.bytes.size(); }
size_t GapBefore(const Ranges& ranges, size_t i) {
  return ranges[i].offset - (i == 0 ? 0 : EndOf(ranges[i - 1]));
}
ByteRange RangeOf(std::string_view page, size_t offset, size_t length) {
  return {static_cast<uint32_t>(offset), page.substr(offset, length)};
}

// Empty if the payload is malformed.
Ranges ParseRanges(std::string_view payload) {
  Ranges ranges;
  for (size_t position = 0; !payload.empty(); position = EndOf(ranges.back())) {
    uint64_t gap = 0, length = 0;
    std::string_view bytes;
    if (!GetVarint(&payload, &gap) || !GetVarint(&payload, &length) || length == 0 ||
        !GetBytes(&payload, length, &bytes) || gap > kLargestPage || position > kLargestPage) {
      return {};
    }
    ranges.push_back({static_cast<uint32_t>(position + gap), bytes});
  }
  return ranges;
}

// The least significant first.
std::vector<size_t> DigitsOf(uint64_t value, uint64_t base) {
  std::vector<size_t> digits = {value % base};
  while ((value /= base) > 0) digits.push_back(value % base);
  return digits;
}
uint64_t ValueOf(const std::vector<size_t>& digits, uint64_t base) {
  uint64_t value = 0;
  for (auto it = digits.rbegin(); it != digits.rend(); ++it) value = value * base + *it;
  return value;
}

bool AddCompact(uint64_t stamp, std::string_view page, Ranges* ranges) {
  std::vector<size_t> gaps = DigitsOf(stamp, kCompactBase);
  const size_t marker = gaps.size() < kLongMarker ? gaps.size() : kLongMarker;
  if (marker == kLongMarker) gaps.resize(kLongDigits);
  for (size_t& gap : gaps) gap += kPlainGap;
  gaps.push_back(marker);
  size_t needed = gaps.size();
  for (const size_t gap : gaps) needed += gap;
  for (size_t i = 0; i <= ranges->size(); ++i) {
    size_t position = i == 0 ? 0 : EndOf((*ranges)[i - 1]);
    const size_t end = i == ranges->size() ? page.size() : (*ranges)[i].offset;
    if (end - position < needed) continue;
    Ranges fillers;
    for (const size_t gap : gaps) {
      fillers.push_back(RangeOf(page, position + gap, 1));
      position += gap + 1;
    }
    ranges->insert(ranges->begin() + static_cast<ptrdiff_t>(i), fillers.begin(), fillers.end());
    return true;
  }
  return false;
}

// Within a range, a digit is a boundary after digit + 1 bytes. Behind a range, digits are a chain
// of fillers, in which a length of 2 announces another filler. The space before the first range
// becomes usable through a filler at offset 0, and the lowest bit of the number tells of that one.
bool AddScattered(uint64_t stamp, std::string_view page, Ranges* ranges) {
  Ranges plain = *ranges;
  const bool has_lead = plain.front().offset > kPlainGap;
  if (has_lead) plain.insert(plain.begin(), RangeOf(page, 0, 1));
  const std::vector<size_t> digits = DigitsOf(stamp * 2 + (has_lead ? 1 : 0), kScatteredBase);
  auto digit = digits.begin();
  Ranges out;
  for (size_t i = 0; i < plain.size(); ++i) {
    size_t position = plain[i].offset;
    for (; digit != digits.end() && position + *digit + 1 < EndOf(plain[i]); ++digit) {
      out.push_back(RangeOf(page, position, *digit + 1));
      position += *digit + 1;
    }
    out.push_back(RangeOf(page, position, EndOf(plain[i]) - position));
    const size_t end = i + 1 == plain.size() ? page.size() : plain[i + 1].offset;
    for (bool is_first = true; digit != digits.end(); ++digit, is_first = false) {
      const size_t offset = EndOf(out.back()) + (is_first ? kScatteredGap : 1) + *digit;
      if (offset >= end) break;
      if (!is_first) out.back() = RangeOf(page, out.back().offset, 2);
      out.push_back(RangeOf(page, offset, 1));
    }
  }
  if (digit != digits.end()) return false;
  *ranges = std::move(out);
  return true;
}

struct Stamped {
  uint64_t stamp = 0;
  Ranges ranges;  // without fillers; those that a boundary divides are adjacent
};

std::optional<Stamped> ReadCompact(Ranges ranges, size_t marker) {
  const size_t gap = GapBefore(ranges, marker);
  const size_t count = gap == kLongMarker ? kLongDigits : gap;
  if (count > marker) return std::nullopt;
  std::vector<size_t> digits;
  for (size_t i = marker - count; i < marker; ++i) {
    digits.push_back(GapBefore(ranges, i) - kPlainGap);
    if (digits.back() >= kCompactBase) return std::nullopt;
  }
  const auto end = ranges.begin() + static_cast<ptrdiff_t>(marker) + 1;
  ranges.erase(end - static_cast<ptrdiff_t>(count) - 1, end);
  return Stamped{ValueOf(digits, kCompactBase), std::move(ranges)};
}

std::optional<Stamped> ReadScattered(const Ranges& ranges) {
  std::vector<size_t> digits;
  Ranges plain = {ranges.front()};
  bool follows_filler = false;
  for (size_t i = 1; i < ranges.size(); ++i) {
    const size_t gap = GapBefore(ranges, i);
    const size_t length_before = ranges[i - 1].bytes.size();
    const bool is_filler = follows_filler ? length_before == 2 : gap > 0 && gap < kPlainGap;
    if (is_filler) {
      digits.push_back(follows_filler ? gap : gap - kScatteredGap);
    } else {
      if (!follows_filler && gap == 0) digits.push_back(length_before - 1);
      plain.push_back(ranges[i]);
    }
    if (!digits.empty() && digits.back() >= kScatteredBase) return std::nullopt;
    follows_filler = is_filler;
  }
  if (digits.size() > kMostScatteredDigits) return std::nullopt;
  const uint64_t value = ValueOf(digits, kScatteredBase);
  if (value % 2 == 1) plain.erase(plain.begin());
  return Stamped{value / 2, std::move(plain)};
}

std::optional<Stamped> FindStamp(std::string_view payload, bool is_full_image) {
  if (is_full_image) return std::nullopt;
  Ranges ranges = ParseRanges(payload);
  for (size_t i = 1; i < ranges.size(); ++i) {
    const size_t gap = GapBefore(ranges, i);
    if (gap >= kPlainGap) continue;
    return gap > 0 && gap <= kLongMarker ? ReadCompact(std::move(ranges), i)
                                         : ReadScattered(ranges);
  }
  return std::nullopt;
}

}  // namespace

bool AddTimeStamp(uint64_t stamp, std::string_view after, PageChange* change) {
  Ranges ranges = change->is_full_image ? Ranges{{0, after}} : ParseRanges(change->payload);
  SEXTANT_CHECK(stamp <= kMaxTimeStamp && !ranges.empty()) << stamp;
  if (!AddCompact(stamp, after, &ranges) && !AddScattered(stamp, after, &ranges)) return false;
  change->payload = EncodeRanges(ranges);
  change->is_full_image = false;
  return true;
}

std::optional<uint64_t> ReadTimeStamp(std::string_view payload, bool is_full_image) {
  const std::optional<Stamped> stamped = FindStamp(payload, is_full_image);
  return stamped ? std::optional(stamped->stamp) : std::nullopt;
}

std::optional<uint64_t> RemoveTimeStamp(size_t page_bytes, std::string* payload,
                                        bool* is_full_image) {
  const std::optional<Stamped> stamped = FindStamp(*payload, *is_full_image);
  if (!stamped) return std::nullopt;
  std::vector<std::pair<uint32_t, std::string>> joined;
  for (size_t i = 0; i < stamped->ranges.size(); ++i) {
    const ByteRange& range = stamped->ranges[i];
    if (i == 0 || GapBefore(stamped->ranges, i) > 0) joined.emplace_back(range.offset, "");
    joined.back().second += range.bytes;
  }
  Ranges plain;
  for (const auto& [offset, bytes] : joined) plain.push_back({offset, bytes});
  *is_full_image = plain.size() == 1 && plain.front().bytes.size() == page_bytes;
  *payload = *is_full_image ? std::move(joined.front().second) : EncodeRanges(plain);
  return stamped->stamp;
}

}  // namespace sextant::page
