// What a record counts against back-pressure and the size limit of a mini-transaction.
#pragma once

#include <cstdint>

namespace sextant::compute {

// The writer's volume counts each record so. Code that predicts whether a commit will be admitted
// (PageVolume::CheckAppend) must count the same.
constexpr uint64_t RedoBytesOfRecord(uint64_t payload_bytes) {
  constexpr uint64_t kRecordOverheadBytes = 48;  // The encoded size varies, so this is an estimate.
  return payload_bytes + kRecordOverheadBytes;
}

}  // namespace sextant::compute
