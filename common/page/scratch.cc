// See scratch.h.
#include "common/page/scratch.h"

#include <cstdint>

#include "common/base/coding.h"
#include "common/base/prng.h"

namespace sextant::page {
namespace {

// The state of a Prng that has just returned `number`: the steps of Prng::Next, backwards. The
// factors are the inverses of its factors modulo 2^64.
uint64_t StateAfter(uint64_t number) {
  uint64_t z = number ^ (number >> 31) ^ (number >> 62);
  z *= 0x319642b2d24d8ec3;
  z ^= (z >> 27) ^ (z >> 54);
  z *= 0x96de1b173f119089;
  return z ^ (z >> 30) ^ (z >> 60);
}

}  // namespace

std::string ScratchMark() {
  Prng prng(1);
  std::string mark;
  while (mark.size() < kScratchMarkBytes) PutFixed64(&mark, prng.Next());
  return mark;
}

bool IsScratchPage(std::string_view page) {
  for (;; page.remove_prefix(1)) {
    std::string_view in = page;
    uint64_t first = 0;
    uint64_t second = 0;
    if (!GetFixed64(&in, &first) || !GetFixed64(&in, &second)) return false;
    if (Prng(StateAfter(first)).Next() == second) return true;
  }
}

bool IsBlankOrScratch(std::string_view page) { return IsBlank(page) || IsScratchPage(page); }

}  // namespace sextant::page
