// See date_functions.h.
#include "sql/sqlite/date_functions.h"

#include <algorithm>
#include <cmath>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "sql/sqlite/function_values.h"
#include "sql/sqlite/sqlite_internals.h"
#include "sql/sqlite/time_format.h"

namespace sextant::sql::functions {
namespace {

using Arguments = std::span<sqlite3_value*>;  // a time value and its modifiers

// The user data of each function.
struct Originals {
  Scalar same;
  Scalar julianday;
};

const Originals& OriginalsOf(sqlite3_context* context) {
  return *static_cast<const Originals*>(sqlite3_user_data(context));
}

bool IsSubsec(sqlite3_value* value) {
  if (sqlite3_value_type(value) != SQLITE_TEXT) return false;
  const auto* const text = reinterpret_cast<const char*>(sqlite3_value_text(value));
  if (text == nullptr || (text[0] | 0x20) != 's') return false;
  return sqlite3_stricmp(text, "subsec") == 0 || sqlite3_stricmp(text, "subsecond") == 0;
}

bool HasSubsec(Arguments arguments) { return std::ranges::any_of(arguments, IsSubsec); }

using OwnedValue = std::unique_ptr<sqlite3_value, void (*)(sqlite3_value*)>;

// SQLite makes a value only as a copy of another. Null without memory.
OwnedValue MakeText(sqlite3_context* context, const char* text) {
  sqlite3_result_text(context, text, -1, SQLITE_STATIC);
  OwnedValue value(sqlite3_value_dup(ResultOf(context)), sqlite3_value_free);
  sqlite3_result_null(context);
  return value;
}

// Sets the result. As a time value 'subsec' means now; as a modifier it leaves the time as it is.
void CallJulianDay(sqlite3_context* context, Arguments arguments) {
  const Scalar julianday = OriginalsOf(context).julianday;
  const int count = static_cast<int>(arguments.size());
  if (!HasSubsec(arguments)) return julianday(context, count, arguments.data());
  const OwnedValue now = MakeText(context, "now"), unchanged = MakeText(context, "+0 days");
  if (now == nullptr || unchanged == nullptr) return sqlite3_result_error_nomem(context);
  std::vector<sqlite3_value*> known(arguments.begin(), arguments.end());
  if (IsSubsec(known[0])) known[0] = now.get();
  std::ranges::replace_if(known, IsSubsec, unchanged.get());
  julianday(context, count, known.data());
}

// Nothing: the result is already NULL or an error.
std::optional<int64_t> JulianMs(sqlite3_context* context, Arguments arguments) {
  CallJulianDay(context, arguments);
  if (sqlite3_value_type(ResultOf(context)) != SQLITE_FLOAT) return std::nullopt;
  return std::llround(sqlite3_value_double(ResultOf(context)) * kMsPerDay);
}

void AnswerFormatted(sqlite3_context* context, std::string_view format, int64_t julian_ms,
                     bool has_subsec) {
  sqlite3_str* const text = sqlite3_str_new(sqlite3_context_db_handle(context));
  if (AppendTime(format, julian_ms, has_subsec, text)) return Answer(context, text);
  sqlite3_free(sqlite3_str_finish(text));
  sqlite3_result_null(context);
}

// Every function but strftime(). `kAnswer` gives its result where 'subsec' is asked for.
template <void (*kAnswer)(sqlite3_context*, int64_t julian_ms)>
void WithSubsec(sqlite3_context* context, int count, sqlite3_value** values) {
  const Arguments arguments(values, count);
  if (!HasSubsec(arguments)) return OriginalsOf(context).same(context, count, values);
  if (const auto julian_ms = JulianMs(context, arguments)) kAnswer(context, *julian_ms);
}

template <bool kWithTime>
void AnswerDate(sqlite3_context* context, int64_t julian_ms) {
  sqlite3_str* const text = sqlite3_str_new(sqlite3_context_db_handle(context));
  AppendDate(julian_ms, text);
  if (kWithTime) AppendTime(" %R:%f", julian_ms, true, text);
  Answer(context, text);
}
void AnswerTime(sqlite3_context* context, int64_t julian_ms) {
  AnswerFormatted(context, "%R:%f", julian_ms, true);
}
void AnswerJulianDay(sqlite3_context* context, int64_t julian_ms) {
  sqlite3_result_double(context, static_cast<double>(julian_ms) / kMsPerDay);
}
void AnswerUnixEpoch(sqlite3_context* context, int64_t julian_ms) {
  sqlite3_result_double(context, static_cast<double>(julian_ms - kUnixEpochJulianMs) / 1000);
}

void Strftime(sqlite3_context* context, int count, sqlite3_value** values) {
  if (count == 0 || IsNull(values[0])) return;
  std::string_view format = TextOf(values[0]);
  format = format.substr(0, format.find('\0'));
  const Arguments arguments(values + 1, count - 1);
  const bool has_subsec = HasSubsec(arguments);
  if (!has_subsec && !HasNewerLetter(format)) {
    return OriginalsOf(context).same(context, count, values);
  }
  if (const auto julian_ms = JulianMs(context, arguments)) {
    AnswerFormatted(context, format, *julian_ms, has_subsec);
  }
}

constexpr struct {
  const char* name;
  int complete_since;  // as sqlite3_libversion_number() has it
  Scalar extended;
} kDateFunctions[] = {
    {"date", 3042000, WithSubsec<AnswerDate<false>>},
    {"time", 3042000, WithSubsec<AnswerTime>},
    {"datetime", 3042000, WithSubsec<AnswerDate<true>>},
    {"julianday", 3042000, WithSubsec<AnswerJulianDay>},
    {"unixepoch", 3042000, WithSubsec<AnswerUnixEpoch>},
    {"strftime", 3046000, Strftime},
};

}  // namespace

void ExtendDateFunctions(sqlite3* db) {
  const Scalar julianday = FindBuiltin(db, "julianday");
  if (julianday == nullptr) return;
  for (const auto& function : kDateFunctions) {
    if (sqlite3_libversion_number() >= function.complete_since) continue;
    const Scalar same = FindBuiltin(db, function.name);
    if (same == nullptr) continue;
    sqlite3_create_function_v2(db, function.name, -1,
                               SQLITE_UTF8 | SQLITE_INNOCUOUS | SQLITE_DETERMINISTIC,
                               new Originals{same, julianday}, function.extended, nullptr, nullptr,
                               [](void* originals) { delete static_cast<Originals*>(originals); });
  }
}

}  // namespace sextant::sql::functions
