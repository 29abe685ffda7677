// See mysql_functions.h and mysql_call.h.
#include "sql/sqlite/mysql_functions.h"

#include <algorithm>
#include <cmath>

#include "common/base/text.h"
#include "sql/schema/time_scanner.h"
#include "sql/session/memory_budget.h"
#include "sql/sqlite/mysql_call.h"
#include "sql/sqlite/value_conversion.h"

namespace sextant::sql {
namespace mysql_functions {
namespace {

void Dispatch(sqlite3_context* context, int count, sqlite3_value** values) {
  const auto& definition = *static_cast<const Definition*>(sqlite3_user_data(context));
  const bool has_rules = definition.rules_at > 0 && count > definition.rules_at;
  Call call(context, has_rules ? definition.rules_at : count, values,
            has_rules ? sqlite3_value_int(values[definition.rules_at]) : 0);
  if (call.size() < definition.least) {
    call.Fail(1582, Text("Incorrect parameter count in the call to ", definition.name, "()"));
    return;
  }
  for (size_t i = 0; i < call.size() && !definition.takes_null; ++i) {
    if (call.is_null(i)) return;
  }
  call.Return(definition.function(call));
}

// MySQL's generator. SQLite keeps the state while the seed is a constant, so that gives a sequence.
void SeededRandom(sqlite3_context* context, int count, sqlite3_value** values) {
  constexpr uint64_t kModulus = 0x3fff'ffff;
  struct State {
    uint64_t a, b;
  };
  auto* const kept = static_cast<State*>(sqlite3_get_auxdata(context, 0));
  const auto seed = static_cast<uint32_t>(Call(context, count, values).integer(0));
  State fresh{(seed * 0x1'0001U + 55'555'555U) % kModulus, (seed * 0x1000'0001U) % kModulus};
  State& state = kept != nullptr ? *kept : fresh;
  state.a = (state.a * 3 + state.b) % kModulus;
  state.b = (state.a + state.b + 33) % kModulus;
  sqlite3_result_double(context, static_cast<double>(state.a) / kModulus);
  if (kept != nullptr) return;
  sqlite3_set_auxdata(context, 0, new State(fresh),
                      [](void* old) { delete static_cast<State*>(old); });
}

}  // namespace

int64_t Call::integer(size_t i) const {
  if (type(i) != SQLITE_FLOAT) return sqlite3_value_int64(values_[i]);
  return std::llround(std::clamp(real(i), -9e18, 9e18));
}

std::string_view Call::text(size_t i) const {
  const void* const bytes =
      type(i) == SQLITE_BLOB ? sqlite3_value_blob(values_[i]) : sqlite3_value_text(values_[i]);
  return bytes == nullptr
             ? ""
             : std::string_view(static_cast<const char*>(bytes), sqlite3_value_bytes(values_[i]));
}

Value Call::value(size_t i) const { return ValueOfArgument(values_[i]); }

Value Call::Fail(int number, std::string_view message) {
  if (!has_failed_)
    sqlite3_result_error(context_, Text("mysql:", number, " ", message).c_str(), -1);
  has_failed_ = true;
  return {};
}

Value Call::Warn(int number, std::string_view message) {
  return has_rule(schema::kFailsOnWarning) ? Fail(number, message) : Value();
}

bool Call::HasRoomFor(double bytes) {
  if (bytes > sqlite3_limit(sqlite3_context_db_handle(context_), SQLITE_LIMIT_LENGTH, -1)) {
    sqlite3_result_error_toobig(context_);
    has_failed_ = true;
  } else if (!HeapBudget().HasRoom(static_cast<int64_t>(bytes))) {
    sqlite3_result_error_nomem(context_);
    has_failed_ = true;
  }
  return !has_failed_;
}

void Call::Return(const Value& result) {
  if (!has_failed_) SetFunctionResult(context_, result);
}

}  // namespace mysql_functions

void DefineMysqlFunctions(sqlite3* db) {
  using namespace mysql_functions;
  for (const auto definitions : {NumberFunctions(), TextFunctions(), CollatedFunctions(),
                                 DateFunctions(), JsonFunctions(), JsonSetFunctions()}) {
    for (const Definition& definition : definitions) {
      sqlite3_create_function_v2(
          db, definition.name, -1, SQLITE_UTF8 | SQLITE_INNOCUOUS | SQLITE_DETERMINISTIC,
          const_cast<Definition*>(&definition), Dispatch, nullptr, nullptr, nullptr);
    }
  }
  sqlite3_create_function(db, "mysql_random", 1, SQLITE_UTF8 | SQLITE_INNOCUOUS, nullptr,
                          SeededRandom, nullptr, nullptr);
  DefineAggregates(db);
}

}  // namespace sextant::sql
