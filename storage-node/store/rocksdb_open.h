// Opens a RocksDB database in the same way with every version of the library.
#pragma once

#include <memory>

#include "rocksdb/db.h"

namespace sextant::storage {

// Calls DB::Open with `arguments`. Old versions return only a raw pointer, and new ones only a
// unique_ptr.
template <typename... Arguments>
rocksdb::Status OpenDb(std::unique_ptr<rocksdb::DB>* db, const Arguments&... arguments) {
  if constexpr (requires { rocksdb::DB::Open(arguments..., db); }) {
    return rocksdb::DB::Open(arguments..., db);
  } else {
    rocksdb::DB* raw = nullptr;
    rocksdb::Status status = rocksdb::DB::Open(arguments..., &raw);
    db->reset(raw);
    return status;
  }
}

}  // namespace sextant::storage
