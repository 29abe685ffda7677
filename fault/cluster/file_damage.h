// Files damaged as disks and people do it, while nobody uses them.
#pragma once

#include <array>
#include <string>

#include "absl/status/status.h"
#include "common/base/prng.h"

namespace sextant::fault {

enum class Harm {
  kBeginning,  // 8 bytes overwritten there
  kMiddle,
  kEnd,
  kFirstHalf,  // zeroed
  kSecondHalf,
  kAll,
  kCutShort,  // half of it is gone
  kEmpty,
  kDeleted,
};
inline constexpr std::array kHarms = {Harm::kBeginning, Harm::kMiddle,     Harm::kEnd,
                                      Harm::kFirstHalf, Harm::kSecondHalf, Harm::kAll,
                                      Harm::kCutShort,  Harm::kEmpty,      Harm::kDeleted};
std::string NameOf(Harm harm);  // "overwritten at the beginning"

absl::Status Inflict(Harm harm, const std::string& path);

// Harms up to two table files in the folder of a storage node, each in a way of its own.
absl::Status DamageTables(const std::string& data_folder, Prng* prng);

}  // namespace sextant::fault
