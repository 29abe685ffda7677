// See mysql_call.h: arithmetic, rounding, and the aggregates.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "common/base/text.h"
#include "sql/collation/names.h"
#include "sql/collation/unicode_text.h"
#include "sql/request/types.h"
#include "sql/schema/stored_value.h"
#include "sql/session/memory_budget.h"
#include "sql/sqlite/decimal.h"
#include "sql/sqlite/mysql_call.h"

namespace sextant::sql::mysql_functions {
namespace {

Value ResultOf(Call& call, const Decimal& number) {
  if (std::optional<Value> value = number.ToValue()) return *std::move(value);
  return call.Fail(1690,
                   "value is out of range: an exact number has up to 15 significant digits, or is "
                   "an integer below 2^63; use DOUBLE for others");
}

// (scale or NULL, operators, operands...): applies the operators from left to right.
Value Exact(Call& call) {
  const std::string_view operators = call.text(1);
  if (call.size() != operators.size() + 3 ||
      operators.find_first_not_of("+-*/%") != std::string_view::npos)
    return {};
  Decimal result;
  for (size_t i = 2; i < call.size(); ++i) {
    const char operation = i == 2 ? '+' : operators[i - 3];
    const Decimal operand(call.value(i));
    if (call.is_null(i) || (operand.is_zero() && (operation == '/' || operation == '%'))) return {};
    result.Apply(operation, operand);
  }
  if (!call.is_null(0)) result.Round(call.integer(0));
  return ResultOf(call, result);
}

Value Divide(Call& call) {
  Decimal quotient(call.value(0));
  const Decimal divisor(call.value(1));
  if (divisor.is_zero()) return {};
  Decimal rest = quotient;
  rest.Apply('%', divisor);
  quotient.Apply('-', rest);
  quotient.Apply('/', divisor);
  return ResultOf(call, quotient);
}

Value Modulo(Call& call) {
  Decimal rest(call.value(0));
  const Decimal divisor(call.value(1));
  if (divisor.is_zero()) return {};
  rest.Apply('%', divisor);
  return rest.ToValue().value_or(std::fmod(call.real(0), call.real(1)));
}

// (number, digits, whether it is a DOUBLE)
Value RoundNumber(Call& call) {
  if (call.integer(2) != 0) {
    const double unit = std::pow(10.0, std::min(std::abs(call.real(1)), 308.0)),
                 number = call.real(0);
    const double rounded = call.real(1) < 0 ? std::nearbyint(number / unit) * unit
                                            : std::nearbyint(number * unit) / unit;
    return std::isfinite(rounded) ? rounded : number;
  }
  Decimal number(call.value(0));
  number.Round(call.integer(1));
  const Value rounded = number.ToValue().value_or(call.real(0));
  const auto* const whole = std::get_if<int64_t>(&rounded);
  return whole != nullptr && call.type(0) == SQLITE_FLOAT ? static_cast<double>(*whole) : rounded;
}

Value TruncateNumber(Call& call) {
  Decimal number(call.value(0));
  number.Round(call.integer(1), /*truncates=*/true);
  return number.ToValue().value_or(call.real(0));
}

// CAST to SIGNED, or to UNSIGNED if the second argument says so.
Value ToInteger(Call& call) {
  const int64_t number = call.integer(0);
  if (call.integer(1) == 0 ||
      (number >= 0 && (call.type(0) == SQLITE_INTEGER || call.real(0) < 9e18)))
    return number;
  return call.Fail(1235,
                   "an UNSIGNED value above 2^63 - 1 is not supported: use CAST(... AS SIGNED)");
}

Value CheckUnsigned(Call& call) {
  if (call.real(0) >= 0) return call.value(0);
  return call.Fail(1690, "BIGINT UNSIGNED value is out of range: CAST an operand AS SIGNED");
}

Value CheckDivisor(Call& call) {
  return call.real(0) != 0 ? call.value(0) : call.Fail(1365, "Division by 0");
}

// (value, INTEGER or DECIMAL or DOUBLE)
Value CheckText(Call& call) {
  const absl::Status status =
      call.is_number(0) ? absl::OkStatus() : schema::CheckNumber(call.text(0), call.text(1));
  return status.ok() ? call.value(0) : call.Fail(1292, ToError(status).message);
}

// (value of a SET, its members...)
Value BitsOfSet(Call& call) {
  if (call.text(0).empty()) return 0;
  const std::string chosen = Text(",", call.text(0), ",");
  uint64_t bits = 0;
  for (size_t i = std::min<size_t>(call.size() - 1, 64); i > 0; --i)
    bits = bits << 1 | (chosen.find(Text(",", call.text(i), ",")) != std::string::npos ? 1 : 0);
  return static_cast<int64_t>(bits);
}

Value FormatNumber(Call& call) {
  std::string text =
      NumberText(call.value(0), static_cast<int>(std::clamp<int64_t>(call.integer(1), 0, 30)));
  const size_t first = text[0] == '-' ? 1 : 0;
  for (size_t at = std::min(text.find('.'), text.size()); at > first + 3;)
    text.insert(at -= 3, ",");
  return text;
}

Value ConvertBase(Call& call) {
  const int64_t from = call.integer(1), to = call.integer(2);
  const auto is_base = [](int64_t base) {
    return (base >= 2 && base <= 36) || (base <= -2 && base >= -36);
  };
  if (!is_base(from) || !is_base(to)) return {};
  std::string_view digits = call.text(0);
  const bool is_negative = digits.starts_with('-');
  if (is_negative) digits.remove_prefix(1);
  uint64_t number = 0;
  if (std::from_chars(digits.begin(), digits.end(), number, static_cast<int>(std::abs(from))).ec ==
      std::errc::result_out_of_range)
    number = ~uint64_t{0};
  if (is_negative) number = -number;
  char text[66];
  char* const end = to < 0 ? std::to_chars(text, std::end(text), static_cast<int64_t>(number),
                                           static_cast<int>(-to))
                                 .ptr
                           : std::to_chars(text, std::end(text), number, static_cast<int>(to)).ptr;
  return absl::AsciiStrToUpper(std::string(text, end));
}

constexpr Definition kNumberFunctions[] = {
    {"mysql_exact", 3, Exact, true},
    {"mysql_div", 2, Divide},
    {"mysql_mod", 2, Modulo},
    {"mysql_xor", 2, [](Call& call) { return Value(call.integer(0) ^ call.integer(1)); }},
    {"mysql_round", 3, RoundNumber},
    {"mysql_truncate", 2, TruncateNumber},
    {"mysql_integer", 2, ToInteger},
    {"mysql_unsigned", 1, CheckUnsigned},
    {"mysql_divisor", 1, CheckDivisor},
    {"mysql_numeric", 2, CheckText},
    {"mysql_set_bits", 2, BitsOfSet},
    {"mysql_format", 2, FormatNumber},
    {"mysql_conv", 3, ConvertBase},
};

// From a list with one blank behind each number.
double TakeSavedNumber(std::string_view* list) {
  double number = 0;
  const char* const end = std::from_chars(list->data(), list->data() + list->size(), number).ptr;
  list->remove_prefix(std::min<size_t>(end - list->data() + 1, list->size()));
  return number;
}

// SUM and AVG without the errors of binary fractions.
template <bool kIsAverage>
struct Sum {
  void Add(Call& call, int sign) {
    if (call.is_null(0)) return;
    total.Apply(sign > 0 ? '+' : '-', Decimal(call.value(0)));
    count += sign;
  }
  Value Result(Call& call) const {
    if (count == 0) return {};
    Decimal result = total;
    if (kIsAverage) result.Apply('/', Decimal(count));
    return ResultOf(call, result);
  }
  std::string Save() const { return Text(count, " ", total.Save()); }
  void Merge(std::string_view saved) {
    const double more = TakeSavedNumber(&saved);
    count += static_cast<int64_t>(more > 0 && more < 1e12 ? more : 0);
    total.Apply('+', Decimal::Load(saved));
  }

  Decimal total;
  int64_t count = 0;
};

// The value of a subquery.
struct Single {
  void Add(Call& call, int) {
    if (value.has_value()) call.Fail(1242, "Subquery returns more than 1 row");
    value = call.value(0);
  }
  Value Result(Call&) const { return value.value_or(Value()); }

  std::optional<Value> value;
};

// Welford's method.
template <bool kIsOfSample, bool kIsDeviation>
struct Variance {
  void Add(Call& call, int sign) {
    if (call.is_null(0)) return;
    count += sign;
    const double before = call.real(0) - mean;
    mean = count == 0 ? 0 : mean + sign * before / count;
    squares = count == 0 ? 0 : squares + sign * before * (call.real(0) - mean);
  }
  Value Result(Call&) const {
    const double freedom = count - (kIsOfSample ? 1 : 0);
    if (freedom <= 0) return {};
    return kIsDeviation ? std::sqrt(squares / freedom) : squares / freedom;
  }
  std::string Save() const { return absl::StrFormat("%.17g %.17g %.17g ", count, mean, squares); }
  // Chan's method.
  void Merge(std::string_view saved) {
    const double more = TakeSavedNumber(&saved);
    const double distance = TakeSavedNumber(&saved) - mean;
    if (more <= 0) return;
    squares += TakeSavedNumber(&saved) + distance * (distance * count * more / (count + more));
    count += more;
    mean += distance * (more / count);
  }

  double count = 0, mean = 0, squares = 0;
};

// (text, separator, 0 or 1 for DISTINCT or 2 for DISTINCT in any case or the name of a Unicode
// collation for DISTINCT by that, then for each key of ORDER BY its direction and its value)
struct OrderedConcat {
  void Add(Call& call, int) {
    if (call.size() < 3 || call.is_null(0)) return;
    Row row;
    size_t bytes = 0;
    for (size_t i = 4; i < call.size(); i += 2) {
      row.push_back(call.value(i));
      bytes += sizeof(Value) + call.text(i).size();
      if (rows.empty()) is_descending.push_back(call.integer(i - 1) < 0);
    }
    const std::string text(call.text(0));
    if (call.type(2) == SQLITE_TEXT || call.integer(2) != 0) {
      std::string key =
          call.type(2) == SQLITE_TEXT
              ? SortKey(text, std::max(CollationOfSqlite(call.text(2)), Collation::kGeneral))
          : call.integer(2) == 2 ? absl::AsciiStrToLower(text)
                                 : text;
      bytes += key.size();
      if (!seen.insert(std::move(key)).second) return;
    }
    separator = call.text(1);
    row.emplace_back(text);
    rows.push_back(std::move(row));
    const absl::Status reserved =
        memory.Grow(bytes + 2 * text.size() + 3 * sizeof(Value) + separator.size());
    if (!reserved.ok()) call.Fail(1041, View(reserved.message()));
  }
  static bool IsLess(const Value& a, const Value& b) {
    const auto rank = [](const Value& v) {
      return v.index() == 2 ? 1 : v.index();
    };  // numbers are alike
    const auto number = [](const Value& v) -> long double {
      return v.index() == 1 ? static_cast<long double>(std::get<int64_t>(v)) : std::get<double>(v);
    };
    if (rank(a) != rank(b)) return rank(a) < rank(b);
    return rank(a) == 1 ? number(a) < number(b) : ToText(a) < ToText(b);
  }
  Value Result(Call&) {
    if (rows.empty()) return {};
    std::ranges::stable_sort(rows, [this](const Row& a, const Row& b) {
      for (size_t i = 0; i < is_descending.size(); ++i) {
        if (IsLess(a[i], b[i])) return !is_descending[i];
        if (IsLess(b[i], a[i])) return bool{is_descending[i]};
      }
      return false;
    });
    std::string joined;
    for (const Row& row : rows)
      joined += Text(&row == rows.data() ? "" : separator, std::get<std::string>(row.back()));
    return joined;
  }

  std::vector<Row> rows;  // the keys, then the text
  std::vector<bool> is_descending;
  std::set<std::string> seen;
  std::string separator;
  MemoryReservation memory;
};

template <typename State>
struct Aggregate {
  static State*& Of(sqlite3_context* context, State*& otherwise) {
    auto** const state = static_cast<State**>(sqlite3_aggregate_context(context, sizeof(State*)));
    return state != nullptr ? *state : otherwise;
  }
  template <int kSign>
  static void Step(sqlite3_context* context, int count, sqlite3_value** values) {
    State* none = nullptr;
    State*& state = Of(context, none);
    if (&state == &none) return sqlite3_result_error_nomem(context);
    if (state == nullptr) state = new State;
    Call call(context, count, values);
    state->Add(call, kSign);
  }
  template <bool kIsLast>
  static void Answer(sqlite3_context* context) {
    State* none = nullptr;
    State* const state = Of(context, none);
    Call call(context, 0, nullptr);
    if (state != nullptr) call.Return(state->Result(call));
    if (kIsLast) delete state;
  }
  static void Define(sqlite3* db, const char* name, int arguments, bool is_window) {
    sqlite3_create_window_function(db, name, arguments,
                                   SQLITE_UTF8 | SQLITE_INNOCUOUS | SQLITE_DETERMINISTIC, nullptr,
                                   Step<1>, Answer<true>, is_window ? Answer<false> : nullptr,
                                   is_window ? Step<-1> : nullptr, nullptr);
  }
};

// Each shard computes NAME_part over its rows, and a router NAME_merge over their results.
template <typename State>
void DefineWithParts(sqlite3* db, const char* name) {
  struct Part : State {
    Value Result(Call&) const { return State::Save(); }
  };
  struct Merged : State {
    void Add(Call& call, int) { State::Merge(call.text(0)); }
  };
  Aggregate<State>::Define(db, name, 1, /*is_window=*/true);
  Aggregate<Part>::Define(db, Text(name, "_part").c_str(), 1, /*is_window=*/false);
  Aggregate<Merged>::Define(db, Text(name, "_merge").c_str(), 1, /*is_window=*/false);
}

}  // namespace

std::span<const Definition> NumberFunctions() { return kNumberFunctions; }

void DefineAggregates(sqlite3* db) {
  DefineWithParts<Sum<false>>(db, "mysql_sum");
  DefineWithParts<Sum<true>>(db, "mysql_avg");
  DefineWithParts<Variance<false, false>>(db, "mysql_var_pop");
  DefineWithParts<Variance<true, false>>(db, "mysql_var_samp");
  DefineWithParts<Variance<false, true>>(db, "mysql_stddev_pop");
  DefineWithParts<Variance<true, true>>(db, "mysql_stddev_samp");
  Aggregate<Single>::Define(db, "mysql_single", 1, /*is_window=*/true);
  Aggregate<OrderedConcat>::Define(db, "mysql_group_concat", -1, /*is_window=*/false);
}

std::string NumberText(const Value& number, int scale) {
  const auto* const real = std::get_if<double>(&number);
  if (scale >= 0 || real == nullptr) return Decimal(number).ToText(std::max(scale, 0));
  const bool is_plain = *real == 0 || (std::abs(*real) >= 1e-15 && std::abs(*real) < 1e15);
  char digits[64];
  std::string text(
      digits, std::to_chars(digits, std::end(digits), *real,
                            is_plain ? std::chars_format::fixed : std::chars_format::scientific)
                  .ptr);
  std::erase(text, '+');
  return text;
}

}  // namespace sextant::sql::mysql_functions
