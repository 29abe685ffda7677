// See newer_functions.h.
#include "sql/sqlite/newer_functions.h"

#include <memory>

#include "absl/strings/str_format.h"
#include "absl/time/civil_time.h"
#include "common/base/text.h"
#include "sql/collation/unicode_text.h"
#include "sql/sqlite/builtin_functions.h"
#include "sql/sqlite/collations.h"
#include "sql/sqlite/column_functions.h"
#include "sql/sqlite/date_functions.h"
#include "sql/sqlite/function_values.h"
#include "sql/sqlite/mysql_functions.h"
#include "sql/sqlite/regexp.h"
#include "sql/text/sqlite_message.h"

namespace sextant::sql {
namespace {

using functions::Answer;
using functions::Append;
using functions::IsNull;
using functions::Scalar;
using functions::TextOf;

void Join(sqlite3_context* context, std::string_view separator, int count, sqlite3_value** values) {
  sqlite3_str* const joined = sqlite3_str_new(sqlite3_context_db_handle(context));
  bool is_first = true;
  for (int i = 0; i < count; ++i) {
    if (IsNull(values[i])) continue;
    if (!is_first) Append(separator, joined);
    is_first = false;
    Append(TextOf(values[i]), joined);
  }
  Answer(context, joined);
}

void Concat(sqlite3_context* context, int count, sqlite3_value** values) {
  Join(context, "", count, values);
}

void ConcatWs(sqlite3_context* context, int count, sqlite3_value** values) {
  if (count > 0 && !IsNull(values[0])) {
    Join(context, TextOf(values[0]), count - 1, values + 1);
  }
}

void OctetLength(sqlite3_context* context, int, sqlite3_value** values) {
  if (!IsNull(values[0])) sqlite3_result_int64(context, sqlite3_value_bytes(values[0]));
}

// Conditions and what they give, in turns; a last value alone is for when none holds.
void If(sqlite3_context* context, int count, sqlite3_value** values) {
  if (count < 2) return sqlite3_result_error(context, "if() takes a condition and a value", -1);
  for (int i = 0; i + 1 < count; i += 2) {
    if (sqlite3_value_double(values[i]) != 0) return sqlite3_result_value(context, values[i + 1]);
  }
  if (count % 2 == 1) sqlite3_result_value(context, values[count - 1]);
}

// -1 for another character.
int HexDigit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  return (c | 0x20) >= 'a' && (c | 0x20) <= 'f' ? (c | 0x20) - 'a' + 10 : -1;
}

std::string_view FirstCharacter(std::string_view text) {
  size_t size = 1;
  while (size < text.size() && (text[0] & 0xc0) == 0xc0 && (text[size] & 0xc0) == 0x80) ++size;
  return text.substr(0, size);
}

// Pairs of digits; the characters of a second argument may stand between them. Otherwise NULL.
void Unhex(sqlite3_context* context, int count, sqlite3_value** values) {
  if (IsNull(values[0]) || IsNull(values[count - 1])) return;
  std::string_view rest = TextOf(values[0]);
  rest = rest.substr(0, rest.find('\0'));
  const std::string_view ignored = count == 2 ? TextOf(values[1]) : "";
  std::unique_ptr<char, void (*)(void*)> bytes(
      static_cast<char*>(sqlite3_malloc64(rest.size() / 2 + 1)), sqlite3_free);
  if (bytes == nullptr) return sqlite3_result_error_nomem(context);
  int size = 0;
  while (!rest.empty()) {
    if (const int high = HexDigit(rest[0]); high >= 0) {
      const int low = rest.size() > 1 ? HexDigit(rest[1]) : -1;
      if (low < 0) return;
      bytes.get()[size++] = static_cast<char>(high << 4 | low);
      rest.remove_prefix(2);
    } else {
      const std::string_view character = FirstCharacter(rest);
      if (ignored.find(character) == std::string_view::npos) return;
      rest.remove_prefix(character.size());
    }
  }
  sqlite3_result_blob(context, bytes.release(), size, sqlite3_free);
}

// The character that `*text` begins with, behind a backslash: XXXX, uXXXX, +XXXXXX or UXXXXXXXX.
bool TakeEscaped(std::string_view* text, uint32_t* code) {
  const char kind = text->empty() ? '\0' : text->front();
  const size_t digits = kind == '+' ? 6 : kind == 'U' ? 8 : 4;
  if (kind == '+' || kind == 'U' || kind == 'u') text->remove_prefix(1);
  if (text->size() < digits) return false;
  *code = 0;
  for (const char c : text->substr(0, digits)) {
    const int digit = HexDigit(c);
    if (digit < 0) return false;
    *code = *code << 4 | static_cast<uint32_t>(digit);
  }
  text->remove_prefix(digits);
  return *code <= 0x10ffff && (*code < 0xd800 || *code > 0xdfff);
}

void Unistr(sqlite3_context* context, int, sqlite3_value** values) {
  if (IsNull(values[0])) return;
  sqlite3_str* const out = sqlite3_str_new(sqlite3_context_db_handle(context));
  std::string_view rest = TextOf(values[0]);
  for (size_t at = 0; (at = rest.find('\\')) != std::string_view::npos;) {
    Append(rest.substr(0, at), out);
    rest.remove_prefix(at + 1);
    uint32_t code = '\\';
    if (!rest.empty() && rest.front() == '\\') {
      rest.remove_prefix(1);
    } else if (!TakeEscaped(&rest, &code)) {
      sqlite3_free(sqlite3_str_finish(out));
      return sqlite3_result_error(context, "invalid Unicode escape", -1);
    }
    std::string character;
    AppendCode(code, &character);
    Append(character, out);
  }
  Append(rest, out);
  Answer(context, out);
}

// The time from B to A as whole months, then days, hours, minutes and seconds: what SQLite's date
// functions take as a modifier that leads from B to A.
void TimeDiff(sqlite3_context* context, int, sqlite3_value** values) {
  constexpr int64_t kDay = 86'400'000;
  const auto to_ms = [&](sqlite3_value* value) {
    return Builtins::Of(context).Run(
        context, "SELECT CAST(round((julianday(?1) - 2440587.5) * 86400000.0) AS INT)", 1, &value);
  };
  const SqliteStatement a = to_ms(values[0]), b = to_ms(values[1]);
  if (a == nullptr || b == nullptr) return;
  if (sqlite3_column_type(a.get(), 0) == SQLITE_NULL) return;
  if (sqlite3_column_type(b.get(), 0) == SQLITE_NULL) return;
  const int64_t to = sqlite3_column_int64(a.get(), 0), from = sqlite3_column_int64(b.get(), 0);
  const int64_t sign = to < from ? -1 : 1;
  const auto day_of = [](int64_t ms) {
    return absl::CivilDay(1970, 1, 1) + (ms - (ms % kDay + kDay) % kDay) / kDay;
  };
  const absl::CivilDay first = day_of(from), last = day_of(to);
  const int64_t time_of_day = from - (first - absl::CivilDay(1970, 1, 1)) * kDay;
  const auto after = [&](int64_t months) {  // 31 January and a month is 3 March
    const absl::CivilDay day(first.year(), first.month() + sign * months, first.day());
    return (day - absl::CivilDay(1970, 1, 1)) * kDay + time_of_day;
  };
  int64_t months = sign * ((last.year() - first.year()) * 12 + last.month() - first.month());
  while (months > 0 && sign * (to - after(months)) < 0) --months;
  const int64_t rest = sign * (to - after(months));
  const std::string text = absl::StrFormat(
      "%c%04d-%02d-%02d %02d:%02d:%02d.%03d", sign < 0 ? '-' : '+', months / 12, months % 12,
      rest / kDay, rest / 3'600'000 % 24, rest / 60'000 % 60, rest / 1000 % 60, rest % 1000);
  sqlite3_result_text(context, text.data(), static_cast<int>(text.size()), SQLITE_TRANSIENT);
}

// One text of many rows: zeroed by SQLite when a group begins.
struct Group {
  sqlite3_str* text;
};

sqlite3_str* TextOfGroup(sqlite3_context* context, std::string_view separator,
                         std::string_view begin) {
  auto* const group = static_cast<Group*>(sqlite3_aggregate_context(context, sizeof(Group)));
  if (group == nullptr) return nullptr;
  const bool is_first = group->text == nullptr;
  if (is_first) group->text = sqlite3_str_new(sqlite3_context_db_handle(context));
  Append(is_first ? begin : separator, group->text);
  return group->text;
}

void StringAggStep(sqlite3_context* context, int, sqlite3_value** values) {
  if (IsNull(values[0])) return;
  sqlite3_str* const text = TextOfGroup(context, TextOf(values[1]), "");
  if (text != nullptr) Append(TextOf(values[0]), text);
}

void StringAggEnd(sqlite3_context* context) {
  const auto* const group = static_cast<Group*>(sqlite3_aggregate_context(context, 0));
  if (group != nullptr && group->text != nullptr) Answer(context, group->text);
}

void AppendResult(const SqliteStatement& json, sqlite3_str* to) {
  if (json != nullptr) Append(TextOf(sqlite3_column_value(json.get(), 0)), to);
}

void JsonArrayStep(sqlite3_context* context, int, sqlite3_value** values) {
  sqlite3_str* const text = TextOfGroup(context, ",", "[");
  if (text == nullptr) return;
  AppendResult(Builtins::Of(context).Call(context, "json_quote", 1, values), text);
}

void JsonObjectStep(sqlite3_context* context, int, sqlite3_value** values) {
  sqlite3_str* const text = TextOfGroup(context, ",", "{");
  if (text == nullptr) return;
  Builtins& builtins = Builtins::Of(context);
  AppendResult(builtins.Run(context, "SELECT json_quote(CAST(?1 AS TEXT))", 1, values), text);
  Append(":", text);
  AppendResult(builtins.Call(context, "json_quote", 1, values + 1), text);
}

template <char kBegin, char kEnd>
void JsonGroupEnd(sqlite3_context* context) {
  const auto* const group = static_cast<Group*>(sqlite3_aggregate_context(context, 0));
  sqlite3_str* text = group == nullptr ? nullptr : group->text;
  if (text == nullptr) {
    text = sqlite3_str_new(sqlite3_context_db_handle(context));
    sqlite3_str_appendchar(text, 1, kBegin);
  }
  sqlite3_str_appendchar(text, 1, kEnd);
  Answer(context, text);
  sqlite3_result_subtype(context, kJsonSubtype);
}

struct Function {
  const char* name;
  int since;      // the release that has it, as sqlite3_libversion_number() tells it
  int arguments;  // -1: any number
  int flags;
  Scalar scalar;
  Scalar step = nullptr;
  void (*end)(sqlite3_context*) = nullptr;
};
constexpr int kFixed = SQLITE_DETERMINISTIC;
constexpr int kTakesJson = SQLITE_DETERMINISTIC | SQLITE_SUBTYPE;
constexpr int kJsonbSince = 3045000;
constexpr Function kFunctions[] = {
    {"unhex", 3041000, 1, kFixed, Unhex},
    {"unhex", 3041000, 2, kFixed, Unhex},
    {"octet_length", 3043000, 1, kFixed, OctetLength},
    {"timediff", 3043000, 2, 0, TimeDiff},
    {"concat", 3044000, -1, kFixed, Concat},
    {"string_agg", 3044000, 2, kFixed, nullptr, StringAggStep, StringAggEnd},
    {"jsonb_group_array", kJsonbSince, 1, kTakesJson, nullptr, JsonArrayStep,
     JsonGroupEnd<'[', ']'>},
    {"jsonb_group_object", kJsonbSince, 2, kTakesJson, nullptr, JsonObjectStep,
     JsonGroupEnd<'{', '}'>},
    {"if", 3049000, -1, kFixed, If},
    {"unistr", 3050000, 1, kFixed, Unistr},
    {"concat_ws", 3050002, -1, kFixed, ConcatWs},  // from 3.44 on, but it lost empty texts
};

void Define(sqlite3* db, const Function& function, const std::shared_ptr<Builtins>& builtins) {
  if (sqlite3_libversion_number() >= function.since) return;
  sqlite3_create_function_v2(db, function.name, function.arguments,
                             SQLITE_UTF8 | SQLITE_INNOCUOUS | function.flags,
                             new BuiltinsUse{builtins, ""}, function.scalar, function.step,
                             function.end, BuiltinsUse::Drop);
}

// SQLite's own iif() of three arguments computes only the value that it returns. A function for any
// number of arguments would hide it.
void DefineIif(sqlite3* db) {
  if (sqlite3_libversion_number() >= 3049000) return;
  for (int count = 2; count <= sqlite3_limit(db, SQLITE_LIMIT_FUNCTION_ARG, -1); ++count) {
    if (count == 3) continue;
    sqlite3_create_function(db, "iif", count, SQLITE_UTF8 | SQLITE_INNOCUOUS | kFixed, nullptr, If,
                            nullptr, nullptr);
  }
}

// Of later releases, and not here; with the minor version that brought them.
struct Missing {
  const char* name;
  int since;
};
constexpr Missing kMissing[] = {
    {"json_error_position", 42}, {"jsonb_each", 51},      {"jsonb_tree", 51},
    {"json_pretty", 46},         {"median", 47},          {"percentile", 47},
    {"percentile_cont", 47},     {"percentile_disc", 47}, {"unistr_quote", 50},
};

}  // namespace

void DefineNewerFunctions(sqlite3* db) {
  const auto builtins = std::make_shared<Builtins>();
  for (const Function& function : kFunctions) Define(db, function, builtins);
  if (sqlite3_libversion_number() < kJsonbSince) DefineJsonb(db, builtins);
  DefineIif(db);
  functions::ExtendDateFunctions(db);
  functions::DefineRegexp(db);
  DefineMysqlFunctions(db);
  DefineColumnFunctions(db);
  DefineCollations(db);
}

std::string ExplainMissingFunction(std::string_view sqlite_error) {
  const SqliteMessage parsed = ParseSqliteMessage(sqlite_error);
  if (parsed.mistake != Mistake::kNoSuchFunction) return "";
  const std::string name(parsed.subject);
  for (const Missing& missing : kMissing) {
    if (sqlite3_stricmp(name.c_str(), missing.name) != 0) continue;
    if (sqlite3_libversion_number() / 1000 % 1000 >= missing.since) break;  // built without it
    return Text(" (it was added in SQLite 3.", missing.since, ", and this is ",
                sqlite3_libversion(), ")");
  }
  return "";
}

}  // namespace sextant::sql
