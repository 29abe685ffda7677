// Little-endian fixed integers and LEB128 varints, written to a string and read from a view. Core.
#pragma once

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace sextant {

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__,
              "on-disk and wire formats are little-endian");

inline void PutFixed32(std::string* out, uint32_t v) {
  out->append(reinterpret_cast<const char*>(&v), sizeof v);
}
inline void PutFixed64(std::string* out, uint64_t v) {
  out->append(reinterpret_cast<const char*>(&v), sizeof v);
}
inline void PutVarint(std::string* out, uint64_t v) {
  char buffer[10];
  int n = 0;
  while (v >= 0x80) {
    buffer[n++] = static_cast<char>(v | 0x80);
    v >>= 7;
  }
  buffer[n++] = static_cast<char>(v);
  out->append(buffer, n);
}
// The length as a varint, then the bytes.
inline void PutSized(std::string* out, std::string_view bytes) {
  PutVarint(out, bytes.size());
  out->append(bytes);
}

// The readers take from the front of *in and return false, leaving *in unspecified, when it is
// short or malformed (a varint of more than 64 bits, or of more bytes than its value needs: a value
// has one encoding).
[[nodiscard]] inline bool GetFixed32(std::string_view* in, uint32_t* v) {
  if (in->size() < sizeof *v) return false;
  std::memcpy(v, in->data(), sizeof *v);
  in->remove_prefix(sizeof *v);
  return true;
}
[[nodiscard]] inline bool GetFixed64(std::string_view* in, uint64_t* v) {
  if (in->size() < sizeof *v) return false;
  std::memcpy(v, in->data(), sizeof *v);
  in->remove_prefix(sizeof *v);
  return true;
}
[[nodiscard]] inline bool GetVarint(std::string_view* in, uint64_t* v) {
  uint64_t result = 0;
  for (size_t i = 0; i < in->size() && i < 10; ++i) {
    const uint64_t byte = static_cast<unsigned char>((*in)[i]);
    if (i == 9 && byte > 1) return false;
    if (i > 0 && byte == 0) return false;
    result |= (byte & 0x7f) << (7 * i);
    if (byte < 0x80) {
      in->remove_prefix(i + 1);
      *v = result;
      return true;
    }
  }
  return false;
}
[[nodiscard]] inline bool GetBytes(std::string_view* in, size_t n, std::string_view* bytes) {
  if (in->size() < n) return false;
  *bytes = in->substr(0, n);
  in->remove_prefix(n);
  return true;
}
[[nodiscard]] inline bool GetSized(std::string_view* in, std::string_view* bytes) {
  uint64_t size = 0;
  return GetVarint(in, &size) && GetBytes(in, size, bytes);
}

}  // namespace sextant
