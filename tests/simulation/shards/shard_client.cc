// See shard_client.h.
#include "tests/simulation/shards/shard_client.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/run/thread.h"
#include "sql/shard/slot.h"
#include "tests/simulation/shards/shard_world.h"

namespace sextant::simulation {
namespace {

// The padding spreads the rows over pages, and makes the database grow.
constexpr const char* kShardSchema[] = {
    "CREATE TABLE lists(k INTEGER PRIMARY KEY, v TEXT NOT NULL, padding)",
    "CREATE TABLE notes(id INTEGER PRIMARY KEY AUTOINCREMENT, k INT NOT NULL, v INT, padding)",
    "PRAGMA shard_key('lists.k, notes.k')"};
constexpr uint64_t kNoteKeys = 100;

std::string WhereKeyIsAmong(size_t count) {
  if (count <= 1) return count == 0 ? "" : " WHERE k = ?";
  return Text(" WHERE k IN (", absl::StrJoin(std::vector<std::string>(count, "?"), ", "), ")");
}

}  // namespace

ShardClient::ShardClient(ShardWorld* world, shard::ShardRouter* router,
                         client::ShardDirectory* directory, std::string node)
    : world_(*world),
      sim_(world->sim),
      node_(std::move(node)),
      number_(world->checker.NewSession()),
      shards_(directory, {.session_id = static_cast<uint32_t>(number_)}),
      session_(router, &shards_) {}

bool ShardClient::CreateTables() {
  std::vector<std::string> texts(std::begin(kShardSchema), std::end(kShardSchema));
  texts.push_back(Text("WITH n(k) AS (VALUES(1) UNION ALL SELECT k + 1 FROM n WHERE k < ",
                       world_.plan.keys, ") INSERT INTO lists SELECT k, '', zeroblob(500) FROM n"));
  return std::ranges::none_of(
      texts, [this](const std::string& text) { return Execute({.sql = text}).error.has_value(); });
}

// --- what it draws

ShardClient::Op ShardClient::DrawOp(Op::Kind kind, size_t keys) {
  const uint64_t highest = kind == Op::kNote ? kNoteKeys : world_.plan.keys;
  Op op{kind};
  while (op.keys.size() < keys) {
    const auto key = static_cast<int64_t>(sim_.rng.Between(1, highest));
    if (std::ranges::count(op.keys, key) == 0) op.keys.push_back(key);
  }
  return op;
}

std::vector<ShardClient::Op> ShardClient::DrawOps(bool writes) {
  constexpr Op::Kind kKinds[] = {Op::kRead,   Op::kRead,   Op::kAppend,
                                 Op::kAppend, Op::kAppend, Op::kNote};
  std::vector<Op> ops;
  for (uint64_t left = sim_.rng.OneIn(3) ? 3 : 2; left > 0; --left) {
    const Op::Kind kind = writes ? kKinds[sim_.rng.Below(std::size(kKinds))] : Op::kRead;
    ops.push_back(DrawOp(kind, kind != Op::kNote && sim_.rng.OneIn(4) ? 3 : 1));
    ops.back().follows_loss = sim_.rng.OneIn(12);
  }
  return ops;
}

// A lost lock goes unnoticed until the commit if the transaction does not return to its shard, and
// if the home is another one. Higher slots mostly lie on higher shards.
std::vector<ShardClient::Op> ShardClient::DrawOpsAroundLoss() {
  std::vector<int64_t> keys = DrawOp(Op::kRead, 2).keys;
  if (shard::SlotOf(keys[0]) > shard::SlotOf(keys[1])) std::swap(keys[0], keys[1]);
  const Op::Kind kind = sim_.rng.OneIn(2) ? Op::kRead : Op::kAppend;
  return {{Op::kRead, {keys[0]}}, {kind, {keys[1]}, /*follows_loss=*/true}};
}

bool ShardClient::RunRandomTransaction() {
  const std::vector<int64_t> written = std::exchange(just_written_, {});
  if (!written.empty() && sim_.rng.OneIn(2)) {
    return RunTransaction("", {{Op::kRead, {written[sim_.rng.Below(written.size())]}}});
  }
  run::Pause(sim_.Between(absl::ZeroDuration(), world_.plan.think));
  const uint64_t percent = sim_.rng.Below(100);
  if (percent < 22) return RunTransaction("", {DrawOp(Op::kRead, 1)});
  if (percent < 34) return RunTransaction("BEGIN", DrawOpsAroundLoss());
  if (percent < 45) return ReadAll();
  if (percent < 49) return RunTransaction("BEGIN READ ONLY", DrawOps(/*writes=*/false));
  if (percent < 54) return RunTransaction("BEGIN", DrawOps(/*writes=*/false));
  if (percent < 60) return RunTransaction("", {DrawOp(Op::kAppend, 1)});
  if (percent < 63) return RunTransaction("", {DrawOp(Op::kNote, 1)});
  if (percent < 73) return RunTransaction("", {DrawOp(Op::kAppend, 3)});
  if (percent < 77) return RunTransaction("BEGIN DEFERRED", DrawOps(/*writes=*/true));
  if (percent < 84) return RunTransaction("BEGIN CONCURRENT", DrawOps(/*writes=*/true));
  return RunTransaction("BEGIN", DrawOps(/*writes=*/true));
}

void ShardClient::Hesitate(const Op& next) {
  if (next.follows_loss) {
    world_.faults.ResetLastOf(number_);
    run::Pause(sim_.Between(absl::Milliseconds(20), absl::Milliseconds(80)));
  } else if (sim_.rng.OneIn(15)) {
    run::Pause(world_.faults.DrawTime());
  }
}

bool ShardClient::ReadAll() { return RunTransaction("", {{Op::kRead}}); }

// --- what it is told

// What a dead router answers reaches nobody.
bool ShardClient::RunTransaction(const std::string& begin, const std::vector<Op>& ops) {
  if (Life::IsOver()) return false;
  const size_t number = world_.checker.begun();
  ShardTransaction& transaction = world_.checker.Begin(number_, node_);
  sim_.Tell("session ", number_, " begins transaction ", number, " ", begin);
  std::optional<sql::Error> error;
  if (begin.empty()) {
    transaction.lists.outcome = fault::Outcome::kUnknown;
    error = RunOp(ops[0], &transaction);
  } else {
    error = Execute({.sql = begin}).error;
    for (size_t i = 0; i < ops.size() && !error.has_value(); ++i) {
      if (i > 0) Hesitate(ops[i]);
      error = RunOp(ops[i], &transaction);
    }
    if (!error.has_value() && !Life::IsOver()) transaction.lists.outcome = fault::Outcome::kUnknown;
    if (!error.has_value()) error = Execute({.sql = "COMMIT"}).error;
  }
  if (Life::IsOver()) return false;
  const bool is_unknown = error.has_value() && error->outcome != sql::Outcome::kNotCommitted;
  const fault::Outcome failed = is_unknown ? fault::Outcome::kUnknown : fault::Outcome::kAborted;
  world_.checker.End(&transaction, error.has_value() ? failed : fault::Outcome::kCommitted);
  if (!error.has_value()) return true;
  session_.Execute({.statements = {{.sql = "ROLLBACK"}}, .timeout = world_.plan.sql.timeout});
  return false;
}

std::optional<sql::Error> ShardClient::RunOp(const Op& op, ShardTransaction* transaction) {
  const std::string where = WhereKeyIsAmong(op.keys.size());
  sql::Statement statement{.parameters = {op.keys.begin(), op.keys.end()}};
  if (op.kind == Op::kRead) {
    statement.sql = "SELECT k, v FROM lists" + where;
  } else if (op.kind == Op::kNote) {
    statement.sql = "INSERT INTO notes(k, v, padding) VALUES(?, ?, zeroblob(200))";
    statement.parameters.emplace_back(transaction->notes.emplace_back(world_.checker.NewValue()));
  } else {
    const int64_t base = world_.checker.NewValue();
    statement.sql = "UPDATE lists SET v = v || ' ' || (? + k)" + where;
    statement.parameters.emplace(statement.parameters.begin(), base);
    for (const int64_t key : op.keys) {
      transaction->lists.ops.push_back(fault::ListOp::Append(key, base + key));
      just_written_.push_back(key);
    }
  }
  const sql::Response response = Execute(statement);
  if (response.error.has_value()) return response.error;
  const sql::StatementResult& result = response.results.at(0);
  for (const sql::Row& row : result.rows) {
    transaction->lists.ops.push_back(
        fault::ListOp::Read(std::get<int64_t>(row[0]), ParseList(row[1])));
  }
  const int64_t rows = op.kind == Op::kRead ? std::ssize(result.rows) : result.changes;
  const int64_t wanted = op.keys.empty() ? world_.plan.keys : std::ssize(op.keys);
  if (rows != wanted) {
    transaction->wrong_rows = Text(statement.sql, " met ", rows, " rows in place of ", wanted);
  }
  return std::nullopt;
}

sql::Response ShardClient::Execute(sql::Statement statement) {
  const sql::Request request{.statements = {std::move(statement)},
                             .timeout = world_.plan.sql.timeout};
  if (sim_.rng.OneIn(2)) session_.SendAhead(request);
  sql::Response response = session_.Execute(request);
  if (Life::IsOver()) return response;
  ++sim_.report.sql_requests;
  const sql::Statement& sent = request.statements[0];
  if (response.error.has_value()) world_.checker.NoteError(sent.sql, *response.error);
  if (!sim_.is_verbose) return response;
  std::string parameters;
  for (const sql::Value& value : sent.parameters) parameters += " " + sql::ToText(value);
  sim_.Tell("session ", number_, ": ", sent.sql, parameters, ": ",
            response.error.has_value() ? response.error->message : "ok");
  return response;
}

}  // namespace sextant::simulation
