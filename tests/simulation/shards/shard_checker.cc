// See shard_checker.h.
#include "tests/simulation/shards/shard_checker.h"

#include <sqlite3.h>

#include <algorithm>
#include <set>
#include <sstream>
#include <utility>

#include "fault/history/list_append.h"
#include "sql/shard/slot.h"

namespace sextant::simulation {
namespace {

// What a fault or another transaction can cause.
bool IsPassing(const sql::Error& error) {
  const int primary = error.sqlite_code & 0xff;
  if (primary != SQLITE_OK) {
    return primary == SQLITE_BUSY || primary == SQLITE_LOCKED || primary == SQLITE_IOERR;
  }
  return error.code == absl::StatusCode::kAborted ||
         error.code == absl::StatusCode::kDeadlineExceeded ||
         error.code == absl::StatusCode::kUnavailable;
}

}  // namespace

std::vector<int64_t> ParseList(const sql::Value& list) {
  std::vector<int64_t> values;
  std::istringstream text(sql::ToText(list));
  for (int64_t value = 0; text >> value;) values.push_back(value);
  return values;
}

ShardTransaction& ShardChecker::Begin(int session, std::string node) {
  return history_.emplace_back(ShardTransaction{.lists = {.session = session,
                                                          .node = std::move(node),
                                                          .invoked = sim_.loop.now().nanos(),
                                                          .outcome = fault::Outcome::kAborted}});
}

void ShardChecker::End(ShardTransaction* transaction, fault::Outcome outcome) {
  transaction->lists.outcome = outcome;
  if (outcome == fault::Outcome::kUnknown) ++sim_.report.commits_unknown;
  if (outcome != fault::Outcome::kCommitted) return;
  ++sim_.report.commits_acked;
  transaction->lists.completed = sim_.loop.now().nanos();
  if (!transaction->wrong_rows.empty()) sim_.Violate("H4", transaction->wrong_rows);
}

void ShardChecker::NoteError(const std::string& sql, const sql::Error& error) {
  if (IsPassing(error)) return;
  sim_.Violate("H6", sql, " failed with code ", static_cast<int>(error.code), " and SQLite's ",
               error.sqlite_code, ": ", error.message);
}

void ShardChecker::NoteAsk(shard::ShardNumber shard, shard::ShardNumber home) {
  if (home > shard) return;
  sim_.Violate("H5", "shard ", shard, " is prepared, and waits for the write lock of shard ", home);
}

void ShardChecker::Judge(const std::vector<StoredShard>& shards) {
  fault::ListTransaction last = CheckRows(shards);
  std::vector<fault::ListTransaction> lists;
  for (size_t number = 0; number < history_.size(); ++number) {
    CheckWhole(number);
    lists.push_back(history_[number].lists);
  }
  lists.push_back(std::move(last));
  for (const fault::Anomaly& anomaly : fault::CheckListAppend(lists)) {
    sim_.Violate("H1", anomaly.kind, ": ", anomaly.detail);
  }
}

fault::ListTransaction ShardChecker::CheckRows(const std::vector<StoredShard>& shards) {
  const fault::Nanos now = sim_.loop.now().nanos();
  fault::ListTransaction last{.node = "the shards",
                              .invoked = now,
                              .completed = now,
                              .outcome = fault::Outcome::kCommitted};
  std::set<int64_t> ids;
  for (const shard::ShardNumber number : shard::NumbersOfShards(shards.size())) {
    const StoredShard& stored = shards[number.value()];
    if (stored.map != shards[0].map) sim_.Violate("H2", "shard ", number, " has another map");
    if (stored.integrity != "ok") sim_.Violate("H4", "shard ", number, ": ", stored.integrity);
    const auto key_of = [&](const sql::Row& row) {
      const int64_t key = std::get<int64_t>(row[0]);
      if (stored.map.OwnerOf(shard::SlotOf(key).value()) != number) {
        sim_.Violate("H4", "shard ", number, " is swept, and has a row of the foreign key ", key);
      }
      return key;
    };
    for (const sql::Row& row : stored.lists) {
      last.ops.push_back(fault::ListOp::Read(key_of(row), ParseList(row[1])));
      for (const int64_t value : last.ops.back().list) ++stored_[value];
    }
    for (const sql::Row& row : stored.notes) {
      key_of(row);
      ++stored_[std::get<int64_t>(row[1])];
      const int64_t id = std::get<int64_t>(row[2]);
      if (!ids.insert(id).second) sim_.Violate("H4", "two notes have the id ", id);
    }
  }
  if (std::ssize(last.ops) != keys_) {
    sim_.Violate("H4", "the shards store ", last.ops.size(), " of ", keys_, " lists");
  }
  return last;
}

void ShardChecker::CheckWhole(size_t number) {
  const ShardTransaction& transaction = history_[number];
  std::vector<int64_t> values = transaction.notes;
  for (const fault::ListOp& op : transaction.lists.ops) {
    if (op.appended.has_value()) values.push_back(*op.appended);
  }
  size_t found = 0;
  for (const int64_t value : values) {
    if (stored_[value] > 1) sim_.Violate("H4", "the value ", value, " is stored twice");
    found += stored_[value];
  }
  const fault::Outcome outcome = transaction.lists.outcome;
  const std::string counts =
      Text(found, " of the ", values.size(), " writes of transaction ", number, " are stored");
  if (found < values.size() && outcome == fault::Outcome::kCommitted) {
    sim_.Violate("H3", counts, ", which was acknowledged");
  }
  if (found > 0 && found < values.size()) sim_.Violate("H2", counts);
  if (found > 0 && outcome == fault::Outcome::kAborted)
    sim_.Violate("H2", counts, ", which failed");
}

}  // namespace sextant::simulation
