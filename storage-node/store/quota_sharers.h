// QuotaSharers is the set of storage nodes that have met a quota on one file system. They take
// turns to measure the quota, and each expects the others to spend it too.
//
// The nodes know each other by locks on the topmost folder of the file system, which the kernel
// releases when a node dies. A node that cannot lock that folder, or that sees another one, as in a
// container of its own, counts as alone.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <string>

#include "common/file/file.h"

namespace sextant::storage {

class QuotaSharers {
 public:
  // `directory` is the node's own, and must exist. Joining again changes nothing.
  void Join(const std::string& directory);
  void Leave();

  uint64_t CountOthers() const;

  // Returns false while another process has the turn.
  bool TryTakeTurn();
  void EndTurn();

 private:
  file::File top_;
};

}  // namespace sextant::storage
