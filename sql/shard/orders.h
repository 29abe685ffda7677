// Orders: what a router attaches to a write, for the Guard of the shard (guard.h). Core.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "sql/collation/collation.h"
#include "sql/request/types.h"
#include "sql/shard/shard_map.h"

namespace sextant::shard {

struct Orders {
  enum Mode : uint8_t {
    kOwnRows,     // only rows of `tables` may change, and only in `slots`
    kCopiedRows,  // every shard runs it; changes of other tables go into the checksum
    kUnwatched,   // a read, or a change of the schema
    kSweep,       // deletes rows that have moved, so triggers and foreign keys are off
  };
  struct ShardedTable {
    std::string name;
    int key = 0;         // the position of its column
    bool is_id = false;  // the key is the rowid
    sql::Collation collation = sql::Collation::kBinary;
  };

  Mode mode = kUnwatched;
  Slots slots;
  std::vector<ShardedTable> tables;
  std::array<unsigned char, 32> seed{};
  int64_t time = 0;  // as a VFS tells it
  int64_t last_insert_rowid = 0;

  void AttachTo(sql::Statement* statement) const {
    statement->orders = std::make_shared<Orders>(*this);
  }
  // The seed is the key of a cipher, so the next one gives unrelated numbers.
  void NextSeed() {
    for (unsigned char& byte : seed) {
      if (++byte != 0) break;
    }
  }
};

}  // namespace sextant::shard
