// See tar_reader.h.
#include "postgres/core/tar_reader.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/big_endian.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::postgres {
namespace {

constexpr size_t kTarBlock = 512;
constexpr size_t kNameBytes = 100;
constexpr size_t kSizeAt = 124, kSizeBytes = 12;
constexpr size_t kChecksumAt = 148, kChecksumBytes = 8;
constexpr size_t kTypeAt = 156;

// Octal, or binary after a byte 0x80.
uint64_t TarNumber(std::string_view field) {
  if (field.front() == '\x80') return GetBigEndian(field, 1, field.size() - 1);
  uint64_t number = 0;
  for (const char digit : field) {
    if (digit < '0' || digit > '7') break;
    number = number * 8 + (digit - '0');
  }
  return number;
}

bool HasRightChecksum(std::string_view header) {
  uint64_t sum = 0;
  for (size_t i = 0; i < header.size(); ++i) {
    const bool is_checksum = i >= kChecksumAt && i < kChecksumAt + kChecksumBytes;
    sum += is_checksum ? ' ' : static_cast<uint8_t>(header[i]);
  }
  return sum == TarNumber(header.substr(kChecksumAt, kChecksumBytes));
}

std::string_view TakeFront(std::string_view* bytes, uint64_t most) {
  const std::string_view front = bytes->substr(0, most);
  bytes->remove_prefix(front.size());
  return front;
}

}  // namespace

absl::Status TarReader::Read(std::string_view bytes) {
  while (!bytes.empty() && !has_ended_) {
    if (content_left_ > 0) {
      const std::string_view content = TakeFront(&bytes, content_left_);
      content_left_ -= content.size();
      RETURN_IF_ERROR(sink_->AppendToFile(content));
    } else if (padding_left_ > 0) {
      padding_left_ -= TakeFront(&bytes, padding_left_).size();
    } else {
      header_ += TakeFront(&bytes, kTarBlock - header_.size());
      if (header_.size() == kTarBlock) RETURN_IF_ERROR(BeginEntry(std::exchange(header_, {})));
    }
  }
  return absl::OkStatus();
}

absl::Status TarReader::Finish() const {
  return has_ended_ ? absl::OkStatus() : absl::DataLossError("the base backup is incomplete");
}

absl::Status TarReader::BeginEntry(std::string_view header) {
  has_ended_ = header.find_first_not_of('\0') == std::string_view::npos;
  if (has_ended_) return absl::OkStatus();
  if (!HasRightChecksum(header)) return absl::DataLossError("the base backup is damaged");
  const std::string name(header.substr(0, std::min(header.find('\0'), kNameBytes)));
  std::vector<std::string> parts = absl::StrSplit(name, '/', absl::SkipEmpty());
  std::erase(parts, ".");
  const char type = header[kTypeAt];
  if (parts.empty() || name.starts_with('/') || std::ranges::count(parts, "..") > 0 ||
      (type != '0' && type != '5')) {
    return absl::DataLossError(Text("the base backup contains \"", name,
                                    "\", which is not a file or folder inside the data folder"));
  }
  const std::string path = absl::StrJoin(parts, "/");
  if (type == '5') return sink_->AddFolder(path);
  content_left_ = TarNumber(header.substr(kSizeAt, kSizeBytes));
  padding_left_ = (kTarBlock - content_left_ % kTarBlock) % kTarBlock;
  return sink_->AddFile(path);
}

}  // namespace sextant::postgres
