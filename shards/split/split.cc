// See split.h.
#include "shards/split/split.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_join.h"
#include "backup/shards/volume_copy.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "shards/split/key_watch.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/guard.h"
#include "sql/shard/slot.h"
#include "sql/shard/split_plan.h"

namespace sextant::cli {
namespace {

// The pause begins when so few pages have changed in a round, or when the rounds stop shrinking.
constexpr size_t kFewPages = 32;
constexpr int kSweepRows = 1000;  // that one commit looks at
// After these times, the tables are read instead of their changes.
constexpr absl::Duration kWatchCatchUpTime = absl::Minutes(1), kWatchFinishTime = absl::Seconds(3);

absl::Status CatchUpClosely(backup::VolumeCopy* copy) {
  for (size_t before = SIZE_MAX;;) {
    ASSIGN_OR_RETURN(const size_t pages, copy->CatchUp());
    if (pages <= kFewPages || pages >= before) return absl::OkStatus();
    before = pages;
  }
}

// Makes sure that every stored key has a slot. With several shards, the routers do.
class KeyCheck {
 public:
  KeyCheck(ShardedDatabase* database, const std::vector<std::string>& nodes)
      : database_(*database), nodes_(nodes), volume_(database->open_volume()(nodes, {})) {}

  absl::Status Begin() {
    if (database_.map().shards.size() > 1) return absl::OkStatus();
    ASSIGN_OR_RETURN(const client::VolumeFacts facts, volume_->Facts());
    watch_.emplace(nodes_, database_.map().keys, facts.vdl);
    return ReadKeys([this](std::string query) {
      return database_.IntegerOn(shard::kFirstShard, std::move(query));
    });
  }
  // Before the pause, so that little is left to wait for.
  absl::Status CatchUp() { return AreKeysGood(kWatchCatchUpTime).status(); }
  // While all shards are locked.
  absl::Status Finish() {
    ASSIGN_OR_RETURN(const bool are_good, AreKeysGood(kWatchFinishTime));
    if (are_good) return absl::OkStatus();
    return ReadKeys(
        [this](std::string query) { return database_.LockedInteger(std::move(query)); });
  }

 private:
  absl::StatusOr<bool> AreKeysGood(absl::Duration timeout) {
    if (!watch_.has_value()) return true;
    ASSIGN_OR_RETURN(const client::VolumeFacts facts, volume_->Facts());
    return watch_->AwaitGoodKeys(facts.vdl, timeout);
  }

  absl::Status ReadKeys(const std::function<absl::StatusOr<int64_t>(std::string)>& ask) const {
    for (const auto& [table, key] : database_.map().keys) {
      ASSIGN_OR_RETURN(
          const int64_t has_bad_key,
          ask(Text("SELECT EXISTS (SELECT 1 FROM main.", schema::Quoted(table), " WHERE ",
                   shard::OwnsSql(key, shard::Slots(1), sql::Collation::kBinary), " IS NULL)")));
      if (has_bad_key == 0) continue;
      return absl::FailedPreconditionError(Text("a row of ", table,
                                                " has got NULL or a fraction as its shard key ",
                                                key, ": correct the row, and repeat the command"));
    }
    return absl::OkStatus();
  }

  ShardedDatabase& database_;
  const std::vector<std::string> nodes_;
  const std::unique_ptr<backup::VolumeAccess> volume_;
  std::optional<KeyWatch> watch_;
};

absl::Status Switch(ShardedDatabase* database, const Split& split, backup::VolumeCopy* copy,
                    KeyCheck* keys) {
  const auto checked_keys = database->map().keys;
  RETURN_IF_ERROR(database->LockAll());
  const absl::Cleanup unlock = [database] { database->Unlock(); };
  ASSIGN_OR_RETURN(const int64_t version, database->LockedInteger("PRAGMA main.schema_version"));
  if (version != split.schema_version) {
    return absl::AbortedError("the schema has changed during the copy: repeat the command");
  }
  if (database->map().keys != checked_keys) {
    return absl::AbortedError("the shard keys have changed during the copy: repeat the command");
  }
  RETURN_IF_ERROR(split.check_again());
  RETURN_IF_ERROR(keys->Finish());
  ASSIGN_OR_RETURN(const shard::ShardMap map,
                   shard::SplitMap(database->map(), split.source, split.volume, split.slot));
  absl::Status finished = copy->Finish(split.await_users);
  if (finished.ok() && split.before_commit) finished = split.before_commit();
  if (absl::IsDeadlineExceeded(finished)) return absl::UnavailableError(finished.message());
  RETURN_IF_ERROR(finished);
  return database->CommitMap(map);
}

absl::StatusOr<sql::Collation> CollationOfKey(ShardedDatabase* database, const std::string& table,
                                              const std::string& key) {
  ASSIGN_OR_RETURN(
      const sql::StatementResult found,
      database->RunOn(
          {}, {{"SELECT max(sql) FROM main.sqlite_schema WHERE type = 'table' AND lower(name) = ?",
                {table}}}));
  return shard::SlotCollationIn(sql::ToText(found.rows[0][0]), key);
}

// Walks along the primary key, so that each commit is short whatever share of the rows it deletes.
absl::StatusOr<int64_t> SweepTable(ShardedDatabase* database, shard::ShardNumber shard,
                                   const std::string& table, const std::string& key) {
  ASSIGN_OR_RETURN(
      const sql::StatementResult primary,
      database->RunOn(
          shard,
          {{"SELECT name FROM pragma_table_info(?, 'main') WHERE pk > 0 ORDER BY pk", {table}}}));
  std::vector<std::string> names;
  for (const sql::Row& row : primary.rows)
    names.push_back(schema::Quoted(sql::ToText(row[0]), '"'));
  const std::string columns = absl::StrJoin(names, ", ");
  const std::string marks = absl::StrJoin(std::vector<std::string>(names.size(), "?"), ", ");
  const std::string from = Text(" FROM main.", schema::Quoted(table, '"'), " WHERE ");
  ASSIGN_OR_RETURN(const sql::Collation collation, CollationOfKey(database, table, key));
  const shard::Slots& slots = database->map().at(shard).slots;
  int64_t deleted = 0;
  for (sql::Row after;;) {
    const std::string above = after.empty() ? "1" : Text("(", columns, ") > (", marks, ")");
    ASSIGN_OR_RETURN(sql::StatementResult end,
                     database->RunOn(shard, {{Text("SELECT ", columns, from, above, " ORDER BY ",
                                                   columns, " LIMIT 1 OFFSET ", kSweepRows - 1),
                                              after}}));
    const bool is_last = end.rows.empty();
    sql::Statement removal{
        Text("DELETE", from, above, is_last ? "" : Text(" AND (", columns, ") <= (", marks, ")"),
             " AND NOT ", shard::OwnsSql(key, slots, collation)),
        after};
    if (!is_last) after = std::move(end.rows[0]);
    if (!is_last) removal.parameters.insert(removal.parameters.end(), after.begin(), after.end());
    shard::Orders{.mode = shard::Orders::kSweep}.AttachTo(&removal);
    ASSIGN_OR_RETURN(const sql::StatementResult result, database->RunOn(shard, {removal}));
    deleted += result.changes;
    if (is_last) return deleted;
  }
}

}  // namespace

absl::StatusOr<std::optional<shard::Slot>> SlotOfKey(ShardedDatabase* database,
                                                     const sql::Value& value) {
  sql::Collation collation = sql::Collation::kBinary;
  for (const auto& [table, key] : database->map().keys) {
    ASSIGN_OR_RETURN(const sql::Collation own, CollationOfKey(database, table, key));
    collation = std::max(collation, own);
  }
  return shard::SlotOf(value, collation);
}

absl::Status SpreadEmpty(ShardedDatabase* database, const std::vector<VolumeId>& volumes) {
  std::vector<VolumeId> all = {database->map().shards[0].volume};
  all.insert(all.end(), volumes.begin(), volumes.end());
  RETURN_IF_ERROR(database->LockAll());
  const absl::Cleanup unlock = [database] { database->Unlock(); };
  ASSIGN_OR_RETURN(const int64_t objects,
                   database->LockedInteger("SELECT count(*) FROM main.sqlite_schema"));
  if (objects == 0) return database->CommitMap(shard::EvenMap(all));
  return absl::FailedPreconditionError(
      "the database is not empty: name its shard keys, and run `sextant shard split`");
}

absl::StatusOr<absl::Duration> SplitShard(ShardedDatabase* database, const Split& split) {
  ASSIGN_OR_RETURN(const std::vector<std::string> source, database->NodesOf(split.source));
  backup::VolumeCopy copy(source, split.nodes, database->open_volume());
  KeyCheck keys(database, source);
  const absl::Status copied = [&]() -> absl::Status {
    RETURN_IF_ERROR(keys.Begin());
    RETURN_IF_ERROR(copy.Begin(split.begin_step("copying the pages")));
    RETURN_IF_ERROR(copy.CatchUp().status());
    RETURN_IF_ERROR(copy.Verify(split.begin_step("comparing checksums")));
    split.begin_step("catching up");
    RETURN_IF_ERROR(keys.CatchUp());
    return CatchUpClosely(&copy);
  }();
  // The outcome of an append to the copy does not matter.
  if (absl::IsDeadlineExceeded(copied)) return absl::UnavailableError(copied.message());
  RETURN_IF_ERROR(copied);
  const Instant begin = run::Now();
  RETURN_IF_ERROR(Switch(database, split, &copy, &keys));
  return run::Now() - begin;
}

// With all write locks, no shard is prepared, so no commit that names the volume is undecided.
absl::Status CheckIsNoShard(ShardedDatabase* database, VolumeId volume) {
  RETURN_IF_ERROR(database->LockAll());
  database->Unlock();
  if (std::ranges::count(database->map().shards, volume, &shard::ShardInfo::volume) == 0) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "that volume is a shard of main, and has a part of its rows");
}

absl::StatusOr<int64_t> Sweep(ShardedDatabase* database) {
  if (database->map().is_swept()) return 0;
  int64_t deleted = 0;
  for (const shard::ShardNumber shard : database->map().numbers()) {
    if (database->map().at(shard).is_swept) continue;
    for (const auto& [table, key] : database->map().keys) {
      ASSIGN_OR_RETURN(const int64_t rows, SweepTable(database, shard, table, key));
      deleted += rows;
    }
  }
  RETURN_IF_ERROR(database->LockAll());
  shard::ShardMap map = database->map();
  ++map.version;
  for (shard::ShardInfo& shard : map.shards) shard.is_swept = true;
  RETURN_IF_ERROR(database->CommitMap(map));
  return deleted;
}

}  // namespace sextant::cli
