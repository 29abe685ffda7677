// See column_functions.h.
#include "sql/sqlite/column_functions.h"

#include <charconv>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/text.h"
#include "sql/request/types.h"
#include "sql/schema/sql_reader.h"
#include "sql/schema/stored_value.h"
#include "sql/sqlite/builtin_functions.h"
#include "sql/sqlite/value_conversion.h"
#include "sql/text/packed_cells.h"
#include "sql/text/sqlite_message.h"

namespace sextant::sql {
namespace {

std::string_view BytesOfArgument(sqlite3_value* value) {
  const auto* const bytes = static_cast<const char*>(sqlite3_value_blob(value));
  return {bytes != nullptr ? bytes : "", static_cast<size_t>(sqlite3_value_bytes(value))};
}

// The state of one function on one connection. SQLite's own cache for constant arguments is a list,
// which would make an INSERT of many rows quadratic.
class ColumnTypes {
 public:
  static ColumnTypes& Of(sqlite3_context* context) {
    return *static_cast<ColumnTypes*>(sqlite3_user_data(context));
  }

  const schema::ColumnType& Parse(std::string_view text) {
    if (const auto found = types_.find(text); found != types_.end()) return found->second;
    if (cached_bytes_ > kMaxCachedBytes) {
      types_.clear();
      cached_bytes_ = 0;
    }
    cached_bytes_ += text.size();
    return types_.emplace(text, schema::ParseColumnType(text)).first->second;
  }

  bool IsJson(sqlite3_context* context, sqlite3_value* value) {
    const SqliteStatement answer =
        builtins_.Run(context, "SELECT json_valid(CAST(? AS TEXT))", 1, &value);
    return answer != nullptr && sqlite3_column_int(answer.get(), 0) != 0;
  }

 private:
  static constexpr size_t kMaxCachedBytes = 16 << 10;

  std::map<std::string, schema::ColumnType, std::less<>> types_;
  size_t cached_bytes_ = 0;
  Builtins builtins_;
};

void StoreInColumn(sqlite3_context* context, int count, sqlite3_value** values) {
  if (sqlite3_value_type(values[0]) == SQLITE_NULL) return;
  ColumnTypes& types = ColumnTypes::Of(context);
  const schema::ColumnType& type = types.Parse(BytesOfArgument(values[1]));
  const std::string_view column = BytesOfArgument(values[2]);
  absl::StatusOr<Value> stored =
      count == 3 ? schema::StoredValue(ValueOfArgument(values[0]), type, column)
                 : schema::StoredValueByRules(ValueOfArgument(values[0]), type, column,
                                              sqlite3_value_int(values[3]));
  if (type.family == schema::Family::kJson && !types.IsJson(context, values[0])) {
    stored =
        schema::NumberedError(3140, Text("Invalid JSON text in value for column '", column, "'"));
  }
  if (stored.ok()) return SetFunctionResult(context, *stored);
  const Error error = ToError(stored.status());
  sqlite3_result_error(context, WithMysqlNumber(error.mysql_number, error.message).c_str(), -1);
}

void CompareWithColumn(sqlite3_context* context, int, sqlite3_value** values) {
  const schema::ColumnType& type = ColumnTypes::Of(context).Parse(BytesOfArgument(values[1]));
  SetFunctionResult(context, schema::Comparand(ValueOfArgument(values[0]), type));
}

void ReadCell(sqlite3_context* context, int /*count*/, sqlite3_value** values) {
  const std::optional<Cell> cell =
      CellAt(BytesOfArgument(values[0]), sqlite3_value_int64(values[1]));
  if (!cell.has_value()) return sqlite3_result_error(context, "no such cell", -1);
  const int part = sqlite3_value_int(values[2]);
  if (part == static_cast<int>(CellPart::kText)) {
    return sqlite3_result_text(context, cell->text.data(), static_cast<int>(cell->text.size()),
                               SQLITE_TRANSIENT);
  }
  int64_t number = cell->form;
  if (part == static_cast<int>(CellPart::kInteger))
    std::from_chars(cell->text.begin(), cell->text.end(), number);
  sqlite3_result_int64(context, number);
}

void FailWithMessage(sqlite3_context* context, int, sqlite3_value** values) {
  sqlite3_result_error(context, std::string(BytesOfArgument(values[0])).c_str(), -1);
}

void AskLock(sqlite3_context* context, int, sqlite3_value** values) {
  const int function = sqlite3_value_int(values[1]);
  if (function < 0 || function > LockCall::kIsUsed)
    return sqlite3_result_error(context, "no such lock function", -1);
  const LockCall call{
      .function = static_cast<LockCall::Function>(function),
      .name = std::string(BytesOfArgument(values[2]).substr(0, LockCall::kMaxNameBytes)),
      .timeout_ms = LockCall::TimeoutMs(sqlite3_value_double(values[3]))};
  *static_cast<std::shared_ptr<const LockQuestion>*>(sqlite3_user_data(context)) =
      std::make_shared<LockQuestion>(
          LockQuestion{static_cast<uint32_t>(sqlite3_value_int(values[0])), call});
  const std::string message = WithMysqlNumber(LockQuestion::kErrorNumber,
                                              "the statement needs the result of a lock function");
  sqlite3_result_error(context, message.c_str(), -1);
}

}  // namespace

void DefineAskLock(sqlite3* db, std::shared_ptr<const LockQuestion>* asked) {
  sqlite3_create_function(db, "mysql_ask_lock", 4, SQLITE_UTF8 | SQLITE_DIRECTONLY, asked, AskLock,
                          nullptr, nullptr);
}

void DefineColumnFunctions(sqlite3* db) {
  constexpr int kFlags = SQLITE_UTF8 | SQLITE_INNOCUOUS;
  const auto drop = [](void* types) { delete static_cast<ColumnTypes*>(types); };
  // SQLite evaluates a deterministic call on constants once, even for a statement without rows, and
  // compares each such call with all before it.
  for (const int count : {3, 4}) {
    sqlite3_create_function_v2(db, "mysql_store", count, kFlags, new ColumnTypes, StoreInColumn,
                               nullptr, nullptr, drop);
  }
  sqlite3_create_function_v2(db, "mysql_comparand", 2, kFlags | SQLITE_DETERMINISTIC,
                             new ColumnTypes, CompareWithColumn, nullptr, nullptr, drop);
  sqlite3_create_function(db, "mysql_cell", 3, SQLITE_UTF8 | SQLITE_DIRECTONLY, nullptr, ReadCell,
                          nullptr, nullptr);
  sqlite3_create_function_v2(db, "mysql_fail", 1, kFlags, nullptr, FailWithMessage, nullptr,
                             nullptr, nullptr);
}

}  // namespace sextant::sql
