// See sharded_database.h.
#include "shards/split/sharded_database.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "backup/shards/merge.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/commit_counts.h"
#include "sql/shard/commit_marks.h"
#include "sql/shard/id_counter.h"
#include "sql/shard/own_tables.h"

namespace sextant::cli {
namespace {

absl::Status ShardFailure(const sql::Error& error) {
  if (error.outcome == sql::Outcome::kUnknown) return absl::DeadlineExceededError(error.message);
  const bool is_late = error.code == absl::StatusCode::kDeadlineExceeded;
  return {is_late ? absl::StatusCode::kUnavailable : error.code, error.message};
}

absl::StatusOr<int64_t> OnlyInteger(const absl::StatusOr<sql::StatementResult>& result) {
  RETURN_IF_ERROR(result.status());
  const bool has_one = !result->rows.empty() && std::holds_alternative<int64_t>(result->rows[0][0]);
  if (!has_one) return absl::InternalError("a shard has answered without the expected number");
  return std::get<int64_t>(result->rows[0][0]);
}

}  // namespace

ShardedDatabase::ShardedDatabase(const client::ShardDirectory::FindNodes& find_nodes)
    : ShardedDatabase(find_nodes, client::ShardDirectory::OverNetwork(find_nodes),
                      backup::OpenOverNetwork) {}

ShardedDatabase::ShardedDatabase(client::ShardDirectory::FindNodes find_nodes,
                                 client::ShardDirectory::MakeFinder make_finder,
                                 backup::OpenVolume open_volume)
    : find_nodes_(std::move(find_nodes)),
      open_volume_(std::move(open_volume)),
      directory_(std::move(make_finder)) {
  shards_.BeginRequest(request_);
}

absl::StatusOr<std::vector<std::string>> ShardedDatabase::NodesOf(shard::ShardNumber shard) const {
  return find_nodes_(map_.at(shard).volume);
}

absl::StatusOr<sql::StatementResult> ShardedDatabase::Run(shard::Scope scope,
                                                          shard::ShardNumber shard,
                                                          std::vector<sql::Statement> statements) {
  shard::Reply reply = std::move(shards_.Run(scope, {{shard, std::move(statements)}})[0]);
  if (reply.error.has_value()) return ShardFailure(*reply.error);
  return std::move(reply.results.back());
}

absl::StatusOr<sql::StatementResult> ShardedDatabase::RunOn(
    shard::ShardNumber shard, std::vector<sql::Statement> statements) {
  return Run(shard::Scope::kAlone, shard, std::move(statements));
}

absl::StatusOr<int64_t> ShardedDatabase::IntegerOn(shard::ShardNumber shard, std::string query) {
  return OnlyInteger(RunOn(shard, {{.sql = std::move(query)}}));
}

absl::StatusOr<int64_t> ShardedDatabase::LockedInteger(std::string query) {
  return OnlyInteger(
      Run(shard::Scope::kTransaction, shard::kFirstShard, {{.sql = std::move(query)}}));
}

absl::StatusOr<shard::ShardMap> ShardedDatabase::ReadMap(shard::Scope scope) {
  ASSIGN_OR_RETURN(const int64_t tables,
                   OnlyInteger(Run(scope, shard::kFirstShard, {{.sql = shard::kHasMap}})));
  shard::ShardMap map;
  if (tables > 0) {
    ASSIGN_OR_RETURN(const sql::StatementResult stored,
                     Run(scope, shard::kFirstShard, {{.sql = shard::kSelectMap}}));
    ASSIGN_OR_RETURN(map, shard::ParseMap(stored.rows));
  }
  // A restored database has the map of another volume.
  if (map.shards.size() == 1) map.shards[0].volume = first_volume_;
  return map;
}

absl::Status ShardedDatabase::LoadMap() {
  ASSIGN_OR_RETURN(const std::vector<std::string> nodes, find_nodes_(VolumeId()));
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, open_volume_(nodes, {})->Facts());
  first_volume_ = VolumeId(facts.volume);
  ASSIGN_OR_RETURN(map_, ReadMap(shard::Scope::kAlone));
  shards_.UseMap(map_);
  return absl::OkStatus();
}

absl::Status ShardedDatabase::RunOnAll(size_t shards,
                                       const std::vector<sql::Statement>& statements) {
  std::vector<shard::Call> calls;
  for (const shard::ShardNumber shard : shard::NumbersOfShards(shards))
    calls.push_back({shard, statements});
  for (const shard::Reply& reply : shards_.Run(shard::Scope::kTransaction, std::move(calls))) {
    if (!reply.error.has_value()) continue;
    Unlock();
    return ShardFailure(*reply.error);
  }
  return absl::OkStatus();
}

absl::Status ShardedDatabase::LockAll() {
  RETURN_IF_ERROR(RunOnAll(map_.shards.size(), {{.sql = shard::kHasMap}}));
  absl::StatusOr<shard::ShardMap> map = ReadMap(shard::Scope::kTransaction);
  if (map.ok() && map->shards.size() != map_.shards.size()) {
    map = absl::AbortedError("a shard was split just now: repeat the command");
  }
  if (!map.ok()) Unlock();
  ASSIGN_OR_RETURN(map_, std::move(map));
  return absl::OkStatus();
}

absl::StatusOr<std::vector<sql::Statement>> ShardedDatabase::RaisingIds() {
  std::vector<sql::Statement> raising;
  ASSIGN_OR_RETURN(
      const int64_t has_counters,
      LockedInteger("SELECT count(*) FROM main.sqlite_schema WHERE name = 'sqlite_sequence'"));
  if (has_counters == 0) return raising;
  constexpr shard::Scope kLocked = shard::Scope::kTransaction;
  std::map<std::string, int64_t> highest;
  for (const shard::ShardNumber shard : map_.numbers()) {
    ASSIGN_OR_RETURN(const sql::StatementResult counters,
                     Run(kLocked, shard, {{"SELECT name, seq FROM main.sqlite_sequence"}}));
    for (const sql::Row& counter : counters.rows) {
      const std::string table = sql::ToText(counter[0]);
      if (!map_.keys.contains(schema::Lower(table))) continue;
      const std::string query =
          Text("SELECT CAST(max(?, coalesce(max(_rowid_), 0)) AS INT) FROM main.",
               schema::Quoted(table));
      ASSIGN_OR_RETURN(const int64_t id, OnlyInteger(Run(kLocked, shard, {{query, {counter[1]}}})));
      highest[table] = std::max(highest[table], id);
    }
  }
  for (const auto& [table, id] : highest) {
    std::ranges::move(shard::SettingIdCounter(table, id), std::back_inserter(raising));
  }
  return raising;
}

// A new shard has the counts of its source, and earlier releases have counted on one side or none.
absl::StatusOr<std::vector<sql::Statement>> ShardedDatabase::LevellingCounts(size_t shards) {
  int64_t highest = 0;
  for (const shard::ShardNumber shard : map_.numbers()) {
    if (map_.shards.size() == 1) break;
    ASSIGN_OR_RETURN(const int64_t count, OnlyInteger(Run(shard::Scope::kTransaction, shard,
                                                          {{shard::HighestCountSql()}})));
    highest = std::max(highest, count);
  }
  std::vector<sql::Statement> levelling;
  for (const shard::ShardNumber other : shard::NumbersOfShards(shards)) {
    levelling.push_back({shard::SetCountSql(other, highest + 1)});
  }
  return levelling;
}

absl::Status ShardedDatabase::CommitMap(const shard::ShardMap& map) {
  std::vector<sql::Statement> statements;
  for (std::string& sql : shard::StoreMapSql(map)) statements.push_back({std::move(sql)});
  if (map.shards.size() > 1) {
    ASSIGN_OR_RETURN(const std::vector<sql::Statement> levelling,
                     LevellingCounts(map.shards.size()));
    statements.insert(statements.end(), levelling.begin(), levelling.end());
  }
  // The share from which a shard draws ids depends on the number of shards.
  if (map.shards.size() != map_.shards.size()) {
    ASSIGN_OR_RETURN(const std::vector<sql::Statement> raising, RaisingIds());
    statements.insert(statements.end(), raising.begin(), raising.end());
  }
  // A stream of row changes begins a new shard's log there.
  for (size_t added = map_.shards.size(); added < map.shards.size(); ++added) {
    ASSIGN_OR_RETURN(const std::vector<std::string> nodes, find_nodes_(map.shards[added].volume));
    ASSIGN_OR_RETURN(const client::VolumeFacts facts, open_volume_(nodes, {})->Facts());
    statements.push_back({Text("REPLACE INTO main.", shard::kDecisionsTable, " VALUES(",
                               shard::kFirstOriginRow + added, ", ", facts.vdl, ")")});
  }
  shards_.UseMap(map);
  absl::Status status = RunOnAll(map.shards.size(), statements);
  if (status.ok()) {
    if (const std::optional<sql::Error> error = shards_.Commit()) status = ShardFailure(*error);
  }
  if (status.ok()) map_ = map;
  shards_.UseMap(map_);
  return status;
}

absl::StatusOr<backup::CopiedDatabase> ShardedDatabase::Export(const file::AtomicFile& file,
                                                               const backup::Progress& progress) {
  // A hold of each shard's own lasts as long as the export, also through a failover.
  std::vector<std::unique_ptr<client::Volume>> volumes;
  for (const shard::ShardNumber shard : map_.numbers()) {
    ASSIGN_OR_RETURN(const std::vector<std::string> nodes, NodesOf(shard));
    volumes.push_back(std::make_unique<client::Volume>(nodes));
  }
  ASSIGN_OR_RETURN(const std::vector<Lsn> cut, shards_.TakeCut());
  std::vector<std::unique_ptr<client::ReadPoint>> holds;
  std::vector<backup::PageSource> sources;
  for (size_t i = 0; i < volumes.size(); ++i) {
    const client::Moment moment{.lsn = cut[i].value()};
    ASSIGN_OR_RETURN(holds.emplace_back(), volumes[i]->Hold(moment));
    sources.emplace_back([volume = volumes[i].get(), moment](const backup::TakePage& take) {
      return backup::ScanOnlyDatabase(volume, moment, take);
    });
  }
  shards_.EndCut();
  return backup::MergeShards(sources, file, progress);
}

}  // namespace sextant::cli
