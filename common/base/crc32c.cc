// CRC32C by instruction (SSE4.2, ARMv8) and by table. See crc32c.h.
#include "common/base/crc32c.h"

#include <array>
#include <cstring>

#if defined(__SSE4_2__)
#include <nmmintrin.h>
#elif defined(__ARM_FEATURE_CRC32)
#include <arm_acle.h>
#endif

namespace sextant {
namespace {

constexpr uint32_t kReversedPolynomial = 0x82f63b78;

constexpr std::array<uint32_t, 256> MakeTable() {
  std::array<uint32_t, 256> table{};
  for (uint32_t i = 0; i < 256; ++i) {
    uint32_t crc = i;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) ? kReversedPolynomial : 0);
    table[i] = crc;
  }
  return table;
}

constexpr std::array<uint32_t, 256> kTable = MakeTable();

}  // namespace

uint32_t Crc32cPortable(std::string_view bytes, uint32_t crc) {
  crc = ~crc;
  for (unsigned char byte : bytes) crc = (crc >> 8) ^ kTable[(crc ^ byte) & 0xff];
  return ~crc;
}

#if defined(__SSE4_2__) || defined(__ARM_FEATURE_CRC32)
namespace {

uint32_t AddWord(uint32_t crc, const char* bytes) {
  uint64_t word;
  std::memcpy(&word, bytes, 8);
#if defined(__SSE4_2__)
  return static_cast<uint32_t>(_mm_crc32_u64(crc, word));
#else
  return __crc32cd(crc, word);
#endif
}

uint32_t AddByte(uint32_t crc, unsigned char byte) {
#if defined(__SSE4_2__)
  return _mm_crc32_u8(crc, byte);
#else
  return __crc32cb(crc, byte);
#endif
}

// The instruction takes three cycles, and one can start in each. So three lanes run side by side.
constexpr size_t kLaneBytes = 336;

// kSkip[i][b]: what byte i of the register, with value b, becomes after a lane of zeros.
constexpr auto kSkip = [] {
  std::array<std::array<uint32_t, 256>, 4> skip{};
  for (int bit = 0; bit < 32; ++bit) {
    uint32_t crc = 1u << bit;
    for (size_t i = 0; i < kLaneBytes; ++i) crc = (crc >> 8) ^ kTable[crc & 0xff];
    for (uint32_t value = 0; value < 256; ++value) {
      if ((value >> (bit % 8) & 1) != 0) skip[bit / 8][value] ^= crc;
    }
  }
  return skip;
}();

uint32_t SkipLane(uint32_t crc) {
  return kSkip[0][crc & 0xff] ^ kSkip[1][crc >> 8 & 0xff] ^ kSkip[2][crc >> 16 & 0xff] ^
         kSkip[3][crc >> 24];
}

}  // namespace

uint32_t Crc32c(std::string_view bytes, uint32_t crc) {
  const char* p = bytes.data();
  size_t n = bytes.size();
  crc = ~crc;
  for (; n >= 3 * kLaneBytes; p += 3 * kLaneBytes, n -= 3 * kLaneBytes) {
    uint32_t second = 0, third = 0;
    for (size_t i = 0; i < kLaneBytes; i += 8) {
      crc = AddWord(crc, p + i);
      second = AddWord(second, p + kLaneBytes + i);
      third = AddWord(third, p + 2 * kLaneBytes + i);
    }
    crc = SkipLane(SkipLane(crc) ^ second) ^ third;
  }
  for (; n >= 8; p += 8, n -= 8) crc = AddWord(crc, p);
  for (; n > 0; ++p, --n) crc = AddByte(crc, static_cast<unsigned char>(*p));
  return ~crc;
}
#else
uint32_t Crc32c(std::string_view bytes, uint32_t crc) { return Crc32cPortable(bytes, crc); }
#endif

}  // namespace sextant
