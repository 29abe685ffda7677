// Arguments and results of the SQL functions that this folder defines.
#pragma once

#include <sqlite3.h>

#include <string_view>

namespace sextant::sql::functions {

// Empty for NULL.
inline std::string_view TextOf(sqlite3_value* value) {
  const auto* text = reinterpret_cast<const char*>(sqlite3_value_text(value));
  return text == nullptr ? "" : std::string_view(text, sqlite3_value_bytes(value));
}

inline bool IsNull(sqlite3_value* value) { return sqlite3_value_type(value) == SQLITE_NULL; }

inline void Append(std::string_view text, sqlite3_str* to) {
  sqlite3_str_append(to, text.data(), static_cast<int>(text.size()));
}

// `text` is memory of SQLite's, which limits its size and counts it.
inline void Answer(sqlite3_context* context, sqlite3_str* text) {
  const int error = sqlite3_str_errcode(text), size = sqlite3_str_length(text);
  char* const bytes = sqlite3_str_finish(text);
  if (error == SQLITE_TOOBIG) return sqlite3_result_error_toobig(context);
  if (error != SQLITE_OK) return sqlite3_result_error_nomem(context);
  if (bytes == nullptr) return sqlite3_result_text(context, "", 0, SQLITE_STATIC);
  sqlite3_result_text(context, bytes, size, sqlite3_free);
}

using Scalar = void (*)(sqlite3_context*, int, sqlite3_value**);

}  // namespace sextant::sql::functions
