// RocksDB's usual environment, whose writes wait at a quota as those of file::File do.
#pragma once

#include "rocksdb/env.h"

namespace sextant::storage {

// It lives as long as the process.
rocksdb::Env* QuotaEnv();

}  // namespace sextant::storage
