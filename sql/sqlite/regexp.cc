// See regexp.h.
#include "sql/sqlite/regexp.h"

#include <re2/re2.h>

#include <algorithm>
#include <list>
#include <string>

#include "common/base/text.h"
#include "sql/sqlite/function_values.h"

namespace sextant::sql::functions {
namespace {

// RE2 does not allocate through SQLite, which would count it. These bound a connection's share.
constexpr size_t kKeptPatterns = 16;
constexpr int64_t kBytesPerPattern = 2 << 20;

// The compiled patterns of one connection.
class Patterns {
 public:
  const RE2& Get(std::string_view pattern) {
    const auto found = std::ranges::find(compiled_, pattern, &RE2::pattern);
    if (found != compiled_.end()) {
      compiled_.splice(compiled_.begin(), compiled_, found);
      return compiled_.front();
    }
    if (compiled_.size() == kKeptPatterns) compiled_.pop_back();
    RE2::Options options;
    options.set_log_errors(false);
    options.set_never_capture(true);
    options.set_max_mem(kBytesPerPattern);
    return compiled_.emplace_front(std::string(pattern), options);
  }

 private:
  std::list<RE2> compiled_;  // most recently used first
};

// `text REGEXP pattern` calls regexp(pattern, text).
void Regexp(sqlite3_context* context, int, sqlite3_value** values) {
  if (IsNull(values[0]) || IsNull(values[1])) return;
  const std::string_view pattern = TextOf(values[0]), text = TextOf(values[1]);
  const size_t longest =
      sqlite3_limit(sqlite3_context_db_handle(context), SQLITE_LIMIT_LIKE_PATTERN_LENGTH, -1);
  if (pattern.size() > longest) {
    const std::string error = Text("a REGEXP pattern can have at most ", longest, " bytes");
    return sqlite3_result_error(context, error.c_str(), -1);
  }
  const RE2& compiled = static_cast<Patterns*>(sqlite3_user_data(context))->Get(pattern);
  if (!compiled.ok()) {
    const std::string error =
        Text("invalid REGEXP pattern (the syntax is RE2's): ", compiled.error());
    return sqlite3_result_error(context, error.c_str(), -1);
  }
  sqlite3_result_int(context, RE2::PartialMatch({text.data(), text.size()}, compiled) ? 1 : 0);
}

}  // namespace

void DefineRegexp(sqlite3* db) {
  sqlite3_create_function_v2(db, "regexp", 2, SQLITE_UTF8 | SQLITE_INNOCUOUS | SQLITE_DETERMINISTIC,
                             new Patterns, Regexp, nullptr, nullptr,
                             [](void* patterns) { delete static_cast<Patterns*>(patterns); });
}

}  // namespace sextant::sql::functions
