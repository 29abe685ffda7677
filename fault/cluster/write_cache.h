// WriteCache: the volatile cache of a disk. A write is durable only after a flush. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/prng.h"

namespace sextant::fault {

class WriteCache {
 public:
  static constexpr size_t kSectorBytes = 512;

  // `disk` always holds what a read would return.
  explicit WriteCache(std::span<char> disk) : disk_(disk) {}

  void Write(uint64_t offset, std::string_view bytes);
  void Flush() { unflushed_.clear(); }
  // Keeps, drops or tears each write since the last flush. A torn one keeps some of its sectors.
  void LosePower(Prng* prng);

 private:
  struct Overwritten {
    uint64_t offset = 0;
    std::string bytes;
  };

  std::span<char> disk_;
  std::vector<Overwritten> unflushed_;
};

}  // namespace sextant::fault
