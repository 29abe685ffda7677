// A program that was written against the installed headers of release 0.7.0. It names what they add
// to those of 0.6.0, and must go on compiling and linking. It is never run. Do not adapt it.
#include <cstdint>
#include <string_view>

#include "client/volume.h"

absl::Status ReadTwoPages(sextant::client::Volume& volume, uint64_t read_point) {
  return volume.ReadListedPages({1, 7}, read_point,
                                [](uint64_t /*page*/, std::string_view /*bytes*/) { return true; });
}

int main() { return 0; }
