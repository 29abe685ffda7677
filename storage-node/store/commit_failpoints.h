// The failpoints of a commit, which the journal and RocksDB share.
#pragma once

#include "common/failpoint/failpoint.h"

namespace sextant::storage::failpoint {

inline Failpoint store_sync("store-sync");            // before anything of a commit is on disk
inline Failpoint store_synced("store-synced");        // all of it is, and nobody was told yet
inline Failpoint ack_before_sync("ack-before-sync");  // a planted bug: tests/fault must see it

}  // namespace sextant::storage::failpoint
