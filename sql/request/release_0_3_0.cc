// See release_0_3_0.h.
#include "sql/request/release_0_3_0.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/coding.h"
#include "common/base/database.h"
#include "common/base/text.h"
#include "sql/request/wire.h"
#include "sql/schema/declare.h"
#include "sql/schema/table.h"
#include "sql/shard/slot.h"
#include "sql/text/sqlite_message.h"

namespace sextant::sql::release_0_3_0 {
namespace {

// The last named parameters of a statement, in this order. Only the first statement has a target.
constexpr char kOrders[] = "sextant shard", kVersion[] = "sextant version",
               kVolume[] = "sextant volume";
constexpr char kStepSql[] = "PRAGMA shard_step", kLockSql[] = "PRAGMA named_lock = call";
constexpr std::string_view kUse = "USE ";
constexpr uint64_t kOrdersVersion = 1;
constexpr size_t kSeedBytes = 32;
constexpr int kStepFields = 7;

// Null unless the last named parameter has this name.
const v1::SqlValue* LastNamed(const v1::SqlStatement& statement, std::string_view name) {
  const auto& named = statement.named_parameters();
  return !named.empty() && named.rbegin()->name() == name ? &named.rbegin()->value() : nullptr;
}

std::optional<int64_t> TakeNamed(v1::SqlStatement* statement, std::string_view name) {
  const v1::SqlValue* const value = LastNamed(*statement, name);
  if (value == nullptr || value->kind_case() != v1::SqlValue::kInteger) return std::nullopt;
  const int64_t integer = value->integer();
  statement->mutable_named_parameters()->RemoveLast();
  return integer;
}

void AddNamed(v1::SqlStatement* statement, const char* name, Value value) {
  v1::NamedValue* const named = statement->add_named_parameters();
  named->set_name(name);
  ToProto(std::move(value), named->mutable_value());
}

void SetCall(v1::SqlStatement* statement, const char* sql, Row parameters) {
  statement->Clear();
  statement->set_sql(sql);
  for (Value& value : parameters) ToProto(std::move(value), statement->add_parameters());
}

std::string OrdersBlob(const v1::ShardOrders& orders) {
  std::string out;
  for (const int64_t number : {int64_t{kOrdersVersion}, int64_t{orders.mode()}, orders.time(),
                               orders.last_insert_rowid()}) {
    PutVarint(&out, number);
  }
  out += orders.seed();
  shard::Slots slots;
  for (const v1::ShardOrders::SlotRange& range : orders.slots()) {
    slots.push_back(
        {static_cast<shard::Slot>(range.first()), static_cast<shard::Slot>(range.last())});
  }
  PutSized(&out, shard::SlotsText(slots));
  for (const v1::ShardOrders::Table& table : orders.tables()) {
    PutSized(&out, table.name());
    for (const uint32_t number : {table.key(), uint32_t{table.is_id()}}) PutVarint(&out, number);
  }
  return out;
}

std::optional<v1::ShardOrders> OrdersIn(std::string_view in) {
  std::array<uint64_t, 4> numbers{};
  for (uint64_t& number : numbers) {
    if (!GetVarint(&in, &number)) return std::nullopt;
  }
  std::string_view seed, slots, name;
  if (numbers[0] != kOrdersVersion || numbers[1] > v1::ShardOrders::SWEEP ||
      !GetBytes(&in, kSeedBytes, &seed) || !GetSized(&in, &slots)) {
    return std::nullopt;
  }
  v1::ShardOrders orders;
  orders.set_mode(static_cast<v1::ShardOrders::Mode>(numbers[1]));
  orders.set_time(static_cast<int64_t>(numbers[2]));
  orders.set_last_insert_rowid(static_cast<int64_t>(numbers[3]));
  orders.set_seed(std::string(seed));
  for (const shard::SlotRange range : shard::ParseSlots(slots).value_or(shard::Slots())) {
    v1::ShardOrders::SlotRange* const added = orders.add_slots();
    added->set_first(range.first);
    added->set_last(range.last);
  }
  for (uint64_t key = 0, is_id = 0; !in.empty();) {
    if (!GetSized(&in, &name) || !GetVarint(&in, &key) || !GetVarint(&in, &is_id))
      return std::nullopt;
    v1::ShardOrders::Table* const table = orders.add_tables();
    table->set_name(std::string(name));
    table->set_key(key);
    table->set_is_id(is_id != 0);
  }
  return orders;
}

Row StepParameters(const v1::ShardStep& step) {
  Row row = {int64_t{step.kind()},
             int64_t{step.shard()},
             step.commit_id(),
             int64_t{step.home()},
             static_cast<int64_t>(step.home_volume()),
             step.has_time_us() ? static_cast<int64_t>(step.time_us()) : int64_t{-1},
             static_cast<int64_t>(step.hold())};
  for (const uint32_t other : step.others()) row.emplace_back(int64_t{other});
  return row;
}

void TakeStep(v1::SqlStatement* statement) {
  const auto at = [statement](int i) { return statement->parameters(i).integer(); };
  const int count = statement->parameters_size();
  const auto is_integer = [](const auto& one) { return one.kind_case() == v1::SqlValue::kInteger; };
  if (count < kStepFields || at(0) < 0 || at(0) > v1::ShardStep::ADVANCE ||
      !std::all_of(statement->parameters().begin(), statement->parameters().end(), is_integer)) {
    return;
  }
  v1::ShardStep* const step = statement->mutable_step();
  step->set_kind(static_cast<v1::ShardStep::Kind>(at(0)));
  step->set_shard(at(1));
  step->set_commit_id(at(2));
  step->set_home(at(3));
  step->set_home_volume(at(4));
  if (at(5) >= 0) step->set_time_us(at(5));
  step->set_hold(at(6));
  for (int i = kStepFields; i < count; ++i) step->add_others(at(i));
  statement->clear_sql();
  statement->clear_parameters();
}

void TakeLockCall(v1::SqlStatement* statement) {
  const auto& values = statement->parameters();
  if (values.size() != 4 || values[0].kind_case() != v1::SqlValue::kInteger ||
      values[0].integer() < 0 || values[0].integer() > v1::LockCall::IS_USED) {
    return;
  }
  v1::LockCall* const call = statement->mutable_lock_call();
  call->set_function(static_cast<v1::LockCall::Function>(values[0].integer()));
  call->set_name(values[1].text() + values[1].blob());
  call->set_timeout_ms(values[2].integer());
  call->set_client_id(values[3].integer());
  statement->clear_sql();
  statement->clear_parameters();
}

// The same change in SQLite's own syntax, where it has one. Still earlier releases run that.
std::string Fallback(std::string_view definition) {
  schema::SqlReader in(definition);
  if (in.Accept("TRUNCATE")) return Text("DELETE FROM", in.rest());
  if (in.Accept("RENAME TABLE")) return Text("ALTER TABLES", in.rest());
  if (in.AcceptAny({"CREATE TABLE", "CREATE TEMPORARY TABLE"}).empty()) return Text(definition);
  in.Accept("IF NOT EXISTS");
  schema::Table table{.name = in.Name()};
  if (in.Accept(".")) table.name = in.Name();
  const std::string_view head = in.Since(definition.data());
  schema::ReadDefinitions(in, &table);
  const bool is_whole = in.AtEnd() && in.status().ok() &&
                        schema::Declare(&table, /*has_mysql_semantics=*/false).ok() &&
                        std::ranges::all_of(table.indexes, &schema::Index::is_in_table);
  return Text(head, is_whole ? schema::DefinitionsSql(table) : " NEEDS A NEWER COMPUTE NODE");
}

// A definition is a note behind the first word. The database is a USE before the source.
void WriteMysql(v1::SqlStatement* statement) {
  v1::MysqlMode* const mode = statement->mutable_mysql();
  if (mode->is_definition()) {
    std::string sql = Fallback(statement->sql());
    sql.insert(std::min(sql.find(' '), sql.size()), schema::Note(statement->sql()));
    statement->set_sql(std::move(sql));
  }
  if (!mode->database().empty() && !mode->source().empty()) {
    mode->mutable_source()->insert(0, Text(kUse, mode->database(), "; "));
  }
  mode->clear_is_definition();
  mode->clear_database();
}

void ReadMysql(v1::SqlStatement* statement) {
  v1::MysqlMode* const mode = statement->mutable_mysql();
  schema::SqlReader in(statement->sql());
  const bool may_define =
      !statement->script() && in.Take().IsAnyOf({"CREATE", "ALTER", "DROP", "DELETE"});
  if (std::optional<std::string> note = may_define ? in.TakeNote() : std::nullopt) {
    statement->set_sql(*std::move(note));
    mode->set_is_definition(true);
  }
  const std::string& source = mode->source();
  const size_t end = source.starts_with(kUse) ? source.find("; ") : std::string::npos;
  if (end == std::string::npos) return;
  const std::string database = source.substr(kUse.size(), end - kUse.size());
  if (!CheckDatabaseName(database).ok()) return;
  mode->set_database(database);
  mode->mutable_source()->erase(0, end + 2);
}

void WriteStatement(v1::SqlStatement* statement) {
  // The node would take these texts of a client for control data.
  if (statement->sql() == kStepSql || statement->sql() == kLockSql)
    *statement->mutable_sql() += ';';
  for (v1::NamedValue& named : *statement->mutable_named_parameters()) {
    if (named.name().starts_with("sextant ")) named.mutable_name()->insert(0, ":");
  }
  if (statement->has_mysql()) WriteMysql(statement);
  if (statement->has_step()) SetCall(statement, kStepSql, StepParameters(statement->step()));
  if (statement->has_lock_call()) {
    const v1::LockCall& call = statement->lock_call();
    SetCall(statement, kLockSql,
            {int64_t{call.function()}, call.name(), call.timeout_ms(), call.client_id()});
  }
  if (statement->has_orders()) AddNamed(statement, kOrders, Blob{OrdersBlob(statement->orders())});
  statement->clear_orders();
}

}  // namespace

void ReadRequest(v1::SqlRequest* request) {
  if (request->statements().empty()) return;
  v1::SqlStatement* const first = request->mutable_statements(0);
  if (const std::optional<int64_t> volume = TakeNamed(first, kVolume)) {
    request->mutable_shard()->set_volume(*volume);
    request->mutable_shard()->set_version(TakeNamed(first, kVersion).value_or(0));
  }
  for (v1::SqlStatement& statement : *request->mutable_statements()) {
    if (statement.has_mysql()) ReadMysql(&statement);
    if (statement.sql() == kLockSql) TakeLockCall(&statement);
    if (!request->has_shard()) continue;
    if (statement.sql() == kStepSql) TakeStep(&statement);
    const v1::SqlValue* const blob = LastNamed(statement, kOrders);
    if (auto orders = blob != nullptr ? OrdersIn(blob->blob()) : std::nullopt) {
      *statement.mutable_orders() = *std::move(orders);
      statement.mutable_named_parameters()->RemoveLast();
    }
  }
}

void WriteRequest(v1::SqlRequest* request) {
  for (v1::SqlStatement& statement : *request->mutable_statements()) WriteStatement(&statement);
  if (request->has_shard() && !request->statements().empty()) {
    v1::SqlStatement* const first = request->mutable_statements(0);
    if (request->shard().version() != 0) AddNamed(first, kVersion, request->shard().version());
    AddNamed(first, kVolume, static_cast<int64_t>(request->shard().volume()));
  }
  request->clear_shard();
  request->clear_has_control_fields();
}

void WriteResponse(v1::SqlResponse* response) {
  if (!response->has_error()) return;
  v1::SqlError* const error = response->mutable_error();
  error->set_message(WithMysqlNumber(static_cast<int>(error->mysql_number()), error->message()));
}

void ReadResponse(v1::SqlResponse* response) {
  if (!response->has_error()) return;
  v1::SqlError* const error = response->mutable_error();
  error->set_mysql_number(TakeMysqlNumber(error->sqlite_code(), error->mutable_message()));
}

}  // namespace sextant::sql::release_0_3_0
