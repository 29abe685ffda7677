// See value_conversion.h.
#include "sql/sqlite/value_conversion.h"

#include <string>
#include <utility>

namespace sextant::sql {

Value ValueOfArgument(sqlite3_value* value) {
  const int type = sqlite3_value_type(value);
  if (type == SQLITE_NULL) return {};
  if (type == SQLITE_INTEGER) return int64_t{sqlite3_value_int64(value)};
  if (type == SQLITE_FLOAT) return sqlite3_value_double(value);
  const void* const data =
      type == SQLITE_TEXT ? sqlite3_value_text(value) : sqlite3_value_blob(value);
  std::string bytes;
  if (data != nullptr) bytes.assign(static_cast<const char*>(data), sqlite3_value_bytes(value));
  if (type == SQLITE_TEXT) return bytes;
  return Blob{std::move(bytes)};
}

void SetFunctionResult(sqlite3_context* context, const Value& value) {
  if (const auto* const whole = std::get_if<int64_t>(&value)) {
    sqlite3_result_int64(context, *whole);
  } else if (const auto* const real = std::get_if<double>(&value)) {
    sqlite3_result_double(context, *real);
  } else if (const auto* const text = std::get_if<std::string>(&value)) {
    sqlite3_result_text64(context, text->data(), text->size(), SQLITE_TRANSIENT, SQLITE_UTF8);
  } else if (const auto* const blob = std::get_if<Blob>(&value)) {
    sqlite3_result_blob64(context, blob->bytes.data(), blob->bytes.size(), SQLITE_TRANSIENT);
  }
}

int BindValue(sqlite3_stmt* statement, int index, const Value& value,
              sqlite3_destructor_type lifetime) {
  if (const auto* i = std::get_if<int64_t>(&value)) return sqlite3_bind_int64(statement, index, *i);
  if (const auto* d = std::get_if<double>(&value)) return sqlite3_bind_double(statement, index, *d);
  if (const auto* t = std::get_if<std::string>(&value)) {
    return sqlite3_bind_text64(statement, index, t->data(), t->size(), lifetime, SQLITE_UTF8);
  }
  if (const auto* b = std::get_if<Blob>(&value)) {
    return sqlite3_bind_blob64(statement, index, b->bytes.data(), b->bytes.size(), lifetime);
  }
  return sqlite3_bind_null(statement, index);
}

Row CopyOfRow(sqlite3_stmt* statement) {
  Row row(sqlite3_column_count(statement));
  for (int i = 0; i < std::ssize(row); ++i) {
    row[i] = ValueOfArgument(sqlite3_column_value(statement, i));
  }
  return row;
}

}  // namespace sextant::sql
