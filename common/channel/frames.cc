// See frames.h.
#include "common/channel/frames.h"

#include <algorithm>
#include <cstring>

#include "absl/strings/str_format.h"
#include "common/base/check.h"
#include "common/base/coding.h"
#include "common/base/text.h"

namespace sextant::channel {
namespace {

constexpr size_t kLeastRoom = 64 << 10;
constexpr size_t kMostSpare = 1 << 20;

// Exit handlers and static destructors run after the thread's own objects are destroyed, and may
// still use a client.
thread_local bool is_spare_gone = false;

// The buffer of the reader that rested last, for the next one of this thread.
struct Spare {
  ~Spare() { is_spare_gone = true; }
  std::string buffer;
};
thread_local Spare spare;

void SwapWithSpare(std::string* buffer) {
  if (!is_spare_gone) buffer->swap(spare.buffer);
}

bool IsOfAppends(FrameKind kind) {
  return kind == FrameKind::kAppendRequests || kind == FrameKind::kAppendAnswers;
}

absl::Status CheckSize(FrameKind kind, size_t payload_bytes) {
  const size_t most = kind == FrameKind::kHello ? kMaxHelloBytes : kMaxPayloadBytes;
  if (payload_bytes <= most) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text("announced a frame of ", payload_bytes, " bytes, but ", most, " is the limit"));
}

absl::Status CheckHeader(FrameKind kind, size_t payload_bytes, bool has_begun) {
  if (has_begun && IsOfAppends(kind)) return CheckSize(kind, payload_bytes);
  // Whoever is refused hears why in the place of a hello.
  if (!has_begun && kind != FrameKind::kHello && kind != FrameKind::kSqlEnd) {
    return absl::InvalidArgumentError(absl::StrFormat(
        "began with byte 0x%02x, which is not a hello", static_cast<uint8_t>(kind)));
  }
  const bool is_known = kind >= FrameKind::kBatch && kind <= FrameKind::kSessionEnd;
  if (has_begun && !is_known) {
    return absl::InvalidArgumentError(
        absl::StrFormat("sent a frame of kind 0x%02x", static_cast<uint8_t>(kind)));
  }
  return CheckSize(kind, payload_bytes);
}

}  // namespace

std::array<char, kFrameHeaderBytes> FrameHeader(FrameKind kind, size_t payload_bytes) {
  SEXTANT_CHECK(payload_bytes <= kMaxPayloadBytes) << payload_bytes;
  std::array<char, kFrameHeaderBytes> header;
  const uint32_t size = static_cast<uint32_t>(payload_bytes);
  header[0] = static_cast<char>(kind);
  std::memcpy(header.data() + 1, &size, sizeof size);
  return header;
}

FrameReader::Room FrameReader::MakeRoom() {
  if (buffer_.empty()) SwapWithSpare(&buffer_);
  if (begin_ == end_) begin_ = end_ = 0;
  if (buffer_.size() - end_ < kLeastRoom) {
    std::memmove(buffer_.data(), buffer_.data() + begin_, end_ - begin_);
    end_ -= begin_;
    begin_ = 0;
  }
  // By what has come, not by what was announced: a length costs its sender as many bytes.
  if (buffer_.size() - end_ < kLeastRoom) buffer_.resize(2 * std::max(buffer_.size(), kLeastRoom));
  return {buffer_.data() + end_, buffer_.size() - end_};
}

void FrameReader::Rest() {
  if (is_within_frame()) return;
  begin_ = end_ = 0;
  if (buffer_.size() <= kMostSpare) SwapWithSpare(&buffer_);
  std::string().swap(buffer_);
}

void FrameReader::Took(size_t bytes) { end_ += bytes; }

absl::StatusOr<std::optional<Frame>> FrameReader::Next() {
  std::string_view rest(buffer_.data() + begin_, end_ - begin_);
  if (rest.size() < kFrameHeaderBytes) return std::nullopt;
  const auto kind = static_cast<FrameKind>(static_cast<uint8_t>(rest.front()));
  rest.remove_prefix(1);
  uint32_t size = 0;
  SEXTANT_CHECK(GetFixed32(&rest, &size));
  if (absl::Status bad = CheckHeader(kind, size, has_begun_); !bad.ok()) return bad;
  if (rest.size() < size) return std::nullopt;
  // It is written only for the hello, because the loop reads it while a caller takes later frames.
  if (!has_begun_) has_begun_ = true;
  begin_ += kFrameHeaderBytes + size;
  return Frame{kind, rest.substr(0, size)};
}

}  // namespace sextant::channel
