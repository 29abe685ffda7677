// MtrEncoder: encodes mini-transactions for the redo stream, once for all readers. Not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "compute-node/redo/redo_ring.h"

namespace sextant::compute {

// What readers are sent of one mini-transaction.
struct MtrLimits {
  // Above this, a notice: its pages without their bytes, which readers drop from their caches.
  uint64_t max_payload_bytes = 1 << 20;
  // What fits a message with room to spare (common/rpc/channel.h). Readers jump over a larger one.
  uint64_t max_encoded_bytes = 8 << 20;
};

// The newest encodings; those who read the same redo at about the same time share them.
class MtrEncoder {
 public:
  explicit MtrEncoder(uint64_t max_bytes, MtrLimits limits = {})
      : max_bytes_(max_bytes), limits_(limits) {}

  // Null: too large for any message.
  const std::string* Encode(const AppendedMtr& mtr);

 private:
  struct Encoded {
    Lsn commit_lsn;
    std::string bytes;
  };
  const uint64_t max_bytes_;
  const MtrLimits limits_;
  std::deque<Encoded> newest_;  // ascending
  uint64_t bytes_ = 0;
  Encoded last_;  // of one that is older than those
};

}  // namespace sextant::compute
