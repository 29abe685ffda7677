// See wire.h.
#include "frontend/mysql/wire.h"

#include <algorithm>

namespace sextant::mysql {
namespace {

// The first byte of a length: smaller ones are the length itself.
constexpr uint8_t kNull = 0xfb, kTwo = 0xfc, kThree = 0xfd, kEight = 0xfe;

}  // namespace

uint64_t PacketReader::Integer(size_t bytes) {
  const std::string_view from = Bytes(bytes);
  uint64_t value = 0;
  for (size_t i = from.size(); i > 0; --i) {
    value = value << 8 | static_cast<unsigned char>(from[i - 1]);
  }
  return value;
}

std::optional<uint64_t> PacketReader::LengthOrNull() {
  const uint64_t first = Integer(1);
  switch (first) {
    case kNull:
      return std::nullopt;
    case kTwo:
      return Integer(2);
    case kThree:
      return Integer(3);
    case kEight:
      return Integer(8);
    default:
      return first;
  }
}

std::string_view PacketReader::Bytes(size_t count) {
  if (count > rest_.size()) {
    is_short_ = true;
    rest_ = {};
    return {};
  }
  const std::string_view taken = rest_.substr(0, count);
  rest_.remove_prefix(count);
  return taken;
}

std::string_view PacketReader::TextToNul() {
  const size_t end = rest_.find('\0');
  const std::string_view text = Bytes(end == std::string_view::npos ? rest_.size() + 1 : end);
  Bytes(1);
  return text;
}

void AppendInteger(uint64_t value, size_t bytes, std::string* out) {
  for (; bytes > 0; --bytes, value >>= 8) out->push_back(static_cast<char>(value & 0xff));
}

void AppendLength(uint64_t value, std::string* out) {
  if (value < kNull) return AppendInteger(value, 1, out);
  const bool is_two = value <= 0xffff, is_three = value <= 0xff'ffff;
  AppendInteger(is_two ? kTwo : is_three ? kThree : kEight, 1, out);
  AppendInteger(value, is_two ? 2 : is_three ? 3 : 8, out);
}

void AppendText(std::string_view text, std::string* out) {
  AppendLength(text.size(), out);
  out->append(text);
}

std::string* PacketWriter::Begin() {
  begin_ = out_.size();
  out_.append(kHeaderBytes, '\0');
  return &out_;
}

void PacketWriter::End() {
  size_t left = out_.size() - begin_ - kHeaderBytes;
  // The next part's header goes in before it; the last part is shorter than the longest, be it
  // empty.
  for (size_t at = begin_;; at += kHeaderBytes + kMaxPartBytes, left -= kMaxPartBytes) {
    const size_t size = std::min(left, kMaxPartBytes);
    std::string header;
    AppendInteger(size, 3, &header);
    AppendInteger(number_++, 1, &header);
    out_.replace(at, kHeaderBytes, header);
    if (size < kMaxPartBytes) return;
    out_.insert(at + kHeaderBytes + size, kHeaderBytes, '\0');
  }
}

}  // namespace sextant::mysql
