// ShardChecker judges what the clients of a sharded database were told, against what its shards
// store in the end. tests/simulation/README.md states the rules H1 to H6.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "fault/history/history.h"
#include "sql/request/types.h"
#include "sql/shard/shard_map.h"
#include "tests/simulation/engine/sim.h"

namespace sextant::simulation {

// The table `lists` has one row for each key from 1 on, and transactions append to its list. They
// also insert rows into `notes`, which draws their ids. Every value is used once.
struct ShardTransaction {
  fault::ListTransaction lists;
  std::vector<int64_t> notes;  // their values
  // A statement met another number of rows than it must. That counts only if it commits.
  std::string wrong_rows;
};

// What one shard stores.
struct StoredShard {
  shard::ShardMap map;
  std::string integrity;
  std::vector<sql::Row> lists;  // key, list
  std::vector<sql::Row> notes;  // key, value, id
};

std::vector<int64_t> ParseList(const sql::Value& list);

class ShardChecker {
 public:
  ShardChecker(Sim* sim, int64_t keys) : sim_(*sim), keys_(keys) {}

  // Its client keeps it up to date, also the outcome that it would have if the client died.
  ShardTransaction& Begin(int session, std::string node);
  // Its client has been told the outcome.
  void End(ShardTransaction* transaction, fault::Outcome outcome);
  // The values of one statement are this one plus a key.
  int64_t NewValue() { return last_value_ += 100; }
  int NewSession() { return ++last_session_; }
  size_t begun() const { return history_.size(); }

  void NoteError(const std::string& sql, const sql::Error& error);
  // A prepared shard asks its home.
  void NoteAsk(shard::ShardNumber shard, shard::ShardNumber home);
  // After the last transaction and the last sweep.
  void Judge(const std::vector<StoredShard>& shards);

 private:
  // Returns a transaction that has read all lists, and counts each value in `stored_`.
  fault::ListTransaction CheckRows(const std::vector<StoredShard>& shards);
  void CheckWhole(size_t number);

  Sim& sim_;
  const int64_t keys_;
  std::deque<ShardTransaction> history_;
  int64_t last_value_ = 0;
  int last_session_ = 0;
  std::map<int64_t, int> stored_;  // by value
};

}  // namespace sextant::simulation
