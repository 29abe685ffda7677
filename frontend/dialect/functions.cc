// See functions.h.
#include "frontend/dialect/functions.h"

#include <algorithm>
#include <charconv>
#include <string>

#include "frontend/dialect/name_list.h"
#include "frontend/dialect/types.h"
#include "sql/collation/names.h"

namespace sextant::mysql {
namespace {

constexpr int kMany = Function::kMany;
constexpr auto kWithSchema = Function::kWithSchema;
constexpr auto kWithSemantics = Function::kWithSemantics;

// Names, separated by blanks, share an entry. The first entry that fits a call counts.
constexpr Function kMysqlFunctions[] = {
    // Aggregates and windows. The printer has more rules for GROUP_CONCAT, SUM and AVG.
    {"COUNT ROW_NUMBER RANK DENSE_RANK NTILE", 0, 1, 'i', ""},
    {"COUNT", 2, kMany, 'i', ""},
    {"MIN MAX", 1, 1, '1', ""},
    {"LAG LEAD FIRST_VALUE LAST_VALUE NTH_VALUE", 1, 2, '1', ""},
    {"LAG LEAD", 3, 3, '!', "$0(=1, $2, =3)"},
    {"SUM AVG", 1, 1, '!', "$0(#1)"},
    {"GROUP_CONCAT", 1, kMany, 't', ""},
    {"ANY_VALUE", 1, 1, '1', "($1)"},
    {"VAR_POP VARIANCE", 1, 1, 'f', "mysql_var_pop(#1)"},
    {"VAR_SAMP", 1, 1, 'f', "mysql_var_samp(#1)"},
    {"STDDEV_POP STDDEV STD", 1, 1, 'f', "mysql_stddev_pop(#1)"},
    {"STDDEV_SAMP", 1, 1, 'f', "mysql_stddev_samp(#1)"},
    // Choices
    {"COALESCE", 1, 1, '1', "($1)"},
    {"COALESCE IFNULL", 2, kMany, '=', "$0(=*)"},
    {"NULLIF", 2, 2, '1', ""},
    {"IF", 3, 3, '!', "iif(?1, =2, =3)"},
    {"ISNULL", 1, 1, 'B', "($1 IS NULL)"},
    {"GREATEST LEAST", 2, kMany, '=', ""},
    {"VALUES VALUE DEFAULT", 1, 1, '1', ""},
    // The session
    {"DATABASE SCHEMA", 0, 0, 't', ""},
    {"VERSION", 0, 0, 't', ""},
    {"LAST_INSERT_ID", 1, 1, 'i', "mysql_last_insert_id(!1)"},
    // Numbers
    {"ABS", 1, 1, '!', "abs(#1)"},
    {"CEIL CEILING", 1, 1, '!', "ceil(#1)"},
    {"FLOOR", 1, 1, '!', "floor(#1)"},
    {"ROUND", 1, 2, '!', "", kWithSchema},
    {"TRUNCATE", 2, 2, '!', "mysql_truncate(#1, !2)"},
    {"MOD", 2, 2, '!', "", kWithSchema},
    {"SIGN", 1, 1, 'i', "sign(#1)"},
    {"LOG", 1, 1, 'f', "ln(#1)"},
    {"ATAN", 2, 2, 'f', "atan2(#1, #2)"},
    {"COT", 1, 1, 'f', "(1 / tan(#1))"},
    {"LOG LN LOG2 LOG10 EXP SQRT POW POWER PI SIN COS TAN ASIN ACOS ATAN ATAN2 DEGREES RADIANS", 0,
     2, 'f', "$0(#*)"},
    {"GET_LOCK RELEASE_LOCK RELEASE_ALL_LOCKS IS_FREE_LOCK IS_USED_LOCK", 0, 2, 'i', ""},
    {"RAND", 0, 0, 'f', "((random() >> 11) / 9007199254740992.0 + 0.5)"},
    {"RAND", 1, 1, 'f', "mysql_random(#1)"},
    {"FORMAT", 2, 2, 't', "mysql_format(#1, !2)", kWithSchema},
    {"CONV", 3, 3, 't', "mysql_conv(nullif(@1, ''), !2, !3)"},
    {"BIN", 1, 1, 't', "mysql_conv(nullif(@1, ''), 10, 2)"},
    {"OCT", 1, 1, 't', "mysql_conv(nullif(@1, ''), 10, 8)"},
    {"CRC32", 1, 1, 'i', "mysql_crc32(@1)"},
    // Texts
    {"CONCAT", 1, kMany, 't', ""},
    {"CONCAT_WS", 2, kMany, 't', "mysql_concat_ws(@*)", kWithSchema},
    {"LENGTH OCTET_LENGTH", 1, 1, 'i', "length(CAST(@1 AS BLOB))"},
    {"BIT_LENGTH", 1, 1, 'i', "(8 * length(CAST(@1 AS BLOB)))"},
    {"CHAR_LENGTH CHARACTER_LENGTH", 1, 1, 'i', "length(@1)"},
    {"UPPER UCASE", 1, 1, 't', "mysql_upper(@1, $c)", kWithSemantics},
    {"LOWER LCASE", 1, 1, 't', "mysql_lower(@1, $c)", kWithSemantics},
    {"SUBSTRING MID", 2, 3, 't', "mysql_substring(@1, !*)", kWithSchema},
    {"SUBSTR", 2, 3, 't', "mysql_substring(@1, !*)", kWithSemantics},
    {"LEFT", 2, 2, 't', "substr(@1, 1, max(!2, 0))"},
    {"RIGHT", 2, 2, 't', "mysql_right(@1, !2)"},
    {"SUBSTRING_INDEX", 3, 3, 't', "mysql_substring_index(@1, @2, !3)"},
    {"INSTR", 2, 2, 'i', "mysql_locate(~2, ~1)", kWithSemantics},
    {"LOCATE POSITION", 2, 2, 'i', "mysql_locate(~1, ~2)"},
    {"LOCATE", 3, 3, 'i', "mysql_locate(~1, ~2, !3)"},
    {"REPLACE", 3, 3, 't', "replace(@*)"},
    {"INSERT", 4, 4, 't', "mysql_insert(@1, !2, !3, @4)"},
    {"TRIM LTRIM RTRIM", 1, 1, 't', "$0(@1)"},
    {"TRIM_BOTH", 2, 2, 't', "mysql_trim(@2, @1, 1, 1)"},
    {"TRIM_LEADING", 2, 2, 't', "mysql_trim(@2, @1, 1, 0)"},
    {"TRIM_TRAILING", 2, 2, 't', "mysql_trim(@2, @1, 0, 1)"},
    {"LPAD", 3, 3, 't', "mysql_pad(@1, !2, @3, 1)"},
    {"RPAD", 3, 3, 't', "mysql_pad(@1, !2, @3, 0)"},
    {"REPEAT", 2, 2, 't', "mysql_repeat(@1, !2)"},
    {"SPACE", 1, 1, 't', "mysql_repeat(' ', !1)"},
    {"REVERSE", 1, 1, 't', "mysql_reverse(@1)"},
    {"ASCII", 1, 1, 'i', "mysql_ord(@1, 1)"},
    {"ORD", 1, 1, 'i', "mysql_ord(@1, 4)"},
    {"CHAR", 1, kMany, 'b', "mysql_char(!*)", kWithSemantics},
    {"CHAR_USING", 1, kMany, 't', "CAST(mysql_char(!*) AS TEXT)"},
    {"STRCMP", 2, 2, 'i', "mysql_strcmp(`1, `2)"},
    {"FIELD", 2, kMany, 'i', "mysql_field(`*)"},
    {"ELT", 2, kMany, 't', "mysql_elt(!1, =*)"},
    {"FIND_IN_SET", 2, 2, 'i', "mysql_find_in_set(~1, ~2)"},
    {"QUOTE", 1, 1, 't', "mysql_quote(@1)", kWithSemantics},
    {"HEX", 1, 1, 't', "mysql_hex($1)", kWithSchema},
    {"UNHEX", 1, 1, 'b', "mysql_unhex(@1$r)", kWithSchema},
    {"MD5", 1, 1, 't', "mysql_digest(@1, 5)"},
    {"SHA SHA1", 1, 1, 't', "mysql_digest(@1, 1)"},
    {"SHA2", 2, 2, 't', "mysql_digest(@1, !2)"},
    {"UUID", 0, 0, 't',
     "lower(printf('%s-%s-4%.3s-%x%.3s-%s', hex(randomblob(4)), hex(randomblob(2)), "
     "hex(randomblob(2)), 8 + (random() & 3), hex(randomblob(2)), hex(randomblob(6))))"},
    {"UUID_TO_BIN", 1, 1, 'b', "mysql_unhex(replace(@1, '-', ''))"},
    {"BIN_TO_UUID", 1, 1, 't', "mysql_uuid_text($1)"},
    {"REGEXP_LIKE", 2, 3, 'B', ""},
    // Dates and times, all in UTC
    {"NOW CURRENT_TIMESTAMP LOCALTIME LOCALTIMESTAMP SYSDATE UTC_TIMESTAMP", 0, 0, 'D',
     "CURRENT_TIMESTAMP"},
    {"NOW CURRENT_TIMESTAMP LOCALTIME LOCALTIMESTAMP SYSDATE UTC_TIMESTAMP", 1, 1, '!',
     "rtrim(substr(strftime('%Y-%m-%d %H:%M:%f000', 'now'), 1, 20 + $1), '.')"},
    {"CURDATE CURRENT_DATE UTC_DATE", 0, 0, 'd', "CURRENT_DATE"},
    {"CURTIME CURRENT_TIME UTC_TIME", 0, 0, 'T', "CURRENT_TIME"},
    {"CURTIME CURRENT_TIME UTC_TIME", 1, 1, 'T',
     "rtrim(substr(strftime('%H:%M:%f000', 'now'), 1, 9 + $1), '.')"},
    {"UNIX_TIMESTAMP", 0, 0, 'i', "unixepoch()"},
    {"UNIX_TIMESTAMP", 1, 1, '!', "mysql_extract('EPOCH', <1$w)"},
    {"FROM_UNIXTIME", 1, 1, 'D', "mysql_from_unixtime(#1)"},
    {"FROM_UNIXTIME", 2, 2, 't', "mysql_date_format(mysql_from_unixtime(#1), @2)"},
    {"DATE", 1, 1, 'd', "mysql_date(<1$r)", kWithSemantics},
    {"TIME", 1, 1, 'T', "mysql_time(>1, 6$r)", kWithSemantics},
    {"TIMESTAMP", 1, 1, 'D', "mysql_datetime(<1, 6$r)"},
    {"TIMESTAMP", 2, 2, 'D', "mysql_add_time(mysql_datetime(<1, 6$r), >2, 1$r)"},
    {"YEAR QUARTER MONTH DAY DAYOFMONTH DAYOFWEEK DAYOFYEAR WEEKDAY WEEKOFYEAR TO_DAYS WEEK "
     "YEARWEEK",
     1, 1, 'i', "mysql_extract('$0', <1$w)"},
    {"HOUR MINUTE SECOND MICROSECOND", 1, 1, 'i', "mysql_extract('$0', >1$w)"},
    {"TIME_TO_SEC", 1, 1, '!', "mysql_extract('$0', >1$w)"},
    {"EXTRACT", 2, 2, 'i', "mysql_extract($1, <2$w)"},
    {"WEEK YEARWEEK", 2, 2, 'i', "mysql_extract('$0', <1, !2$r)"},
    {"DAYNAME", 1, 1, 't', "mysql_date_format(<1, '%W'$r)"},
    {"MONTHNAME", 1, 1, 't', "mysql_date_format(<1, '%M'$r)"},
    {"DATE_FORMAT", 2, 2, 't', "mysql_date_format(<1, @2$r)"},
    {"TIME_FORMAT", 2, 2, 't', "mysql_time_format(>1, @2$r)"},
    {"STR_TO_DATE", 2, 2, '!', "mysql_str_to_date(@1, @2$r)"},
    {"DATE_ADD ADDDATE DATE_SUB SUBDATE", 2, 2, '!', ""},
    {"TIMESTAMPADD", 3, 3, '!', ""},
    {"ADDTIME", 2, 2, '!', "mysql_add_time(>1, >2, 1$r)"},
    {"SUBTIME", 2, 2, '!', "mysql_add_time(>1, >2, -1$r)"},
    {"DATEDIFF", 2, 2, 'i', "mysql_timestampdiff('DAY', mysql_date(<2$r), mysql_date(<1$r)$r)"},
    {"TIMESTAMPDIFF", 3, 3, 'i', "mysql_timestampdiff($1, <2, <3$r)"},
    {"TIMEDIFF", 2, 2, 'T', "mysql_timediff(>1, >2$r)", kWithSchema},
    {"SEC_TO_TIME", 1, 1, 'T', "mysql_sec_to_time(#1)"},
    {"LAST_DAY", 1, 1, 'd', "date(mysql_date(<1$r), 'start of month', '+1 month', '-1 day')"},
    {"MAKEDATE", 2, 2, 'd',
     "mysql_date_add(printf('%04d-01-01', !1), nullif(max(!2, 0), 0) - 1, 'DAY', 1)"},
    {"FROM_DAYS", 1, 1, 'd', "date(!1 + 1721059.5)"},
    {"CONVERT_TZ", 3, 3, 'D', "mysql_convert_tz(<1, @2, @3$r)"},
    // JSON
    {"JSON_EXTRACT", 2, 2, 'j', "mysql_json($1 -> $2)", kWithSemantics},
    {"JSON_EXTRACT", 3, kMany, 'j', "", kWithSemantics},
    {"JSON_UNQUOTE", 1, 1, 't', "mysql_json_unquote($1)"},
    {"JSON_VALUE", 2, 2, 't', "mysql_json_unquote(nullif($1 -> $2, 'null'))"},
    {"JSON_QUOTE", 1, 1, 't', "nullif(json_quote('' || $1), 'null')", kWithSemantics},
    {"JSON_ARRAY JSON_OBJECT", 0, kMany, 'j', "mysql_json($0(&*))", kWithSemantics},
    {"JSON_SET JSON_INSERT JSON_REPLACE", 2, kMany, 'j',
     "mysql_json(mysql_json_set(json($1), json_array(&*), '$0'))", kWithSemantics},
    {"JSON_REMOVE", 2, kMany, 'j', "mysql_json(json_remove($1, &*))", kWithSemantics},
    {"JSON_MERGE_PATCH", 2, 2, 'j', "mysql_json(json_patch($1, $2))"},
    {"JSON_ARRAYAGG", 1, 1, 'j', "mysql_json(nullif(json_group_array(&1)^, '[]'))"},
    {"JSON_OBJECTAGG", 2, 2, 'j', "mysql_json(nullif(json_group_object(@1, &2)^, '{}'))"},
    {"JSON_VALID", 1, 1, 'B', "iif($1 IS NULL, NULL, json_valid($1))"},
    {"JSON_TYPE", 1, 1, 't', "mysql_json_type(json_type($1))", kWithSemantics},
    {"JSON_LENGTH", 1, 1, 'i', "mysql_json_length(json($1))"},
    {"JSON_LENGTH", 2, 2, 'i', "mysql_json_length($1 -> $2)"},
    {"JSON_KEYS", 1, 1, 'j', "mysql_json_keys(json($1))"},
    {"JSON_KEYS", 2, 2, 'j', "mysql_json_keys($1 -> $2)"},
    {"JSON_CONTAINS", 2, 2, 'B', "mysql_json_contains(json($1), json($2))"},
    {"JSON_CONTAINS", 3, 3, 'B', "mysql_json_contains($1 -> $3, json($2))"},
    {"JSON_CONTAINS_PATH", 3, kMany, 'B', ""},
    {"MEMBER_OF", 2, 2, 'B', "mysql_json_contains(json($2), nullif(json_quote(&1), 'null'))"},
};

// MySQL's and SQLite's
constexpr std::string_view kAggregates =
    "AVG COUNT GROUP_CONCAT JSON_ARRAYAGG JSON_GROUP_ARRAY JSON_GROUP_OBJECT JSON_OBJECTAGG STD "
    "STDDEV STDDEV_POP STDDEV_SAMP STRING_AGG SUM TOTAL VARIANCE VAR_POP VAR_SAMP";

constexpr std::string_view kMissingFunctions =
    "AES_DECRYPT AES_ENCRYPT BENCHMARK BIT_AND BIT_COUNT BIT_OR BIT_XOR CHARSET COERCIBILITY "
    "COLLATION COMPRESS EXPORT_SET "
    "EXTRACTVALUE FROM_BASE64 GET_FORMAT GROUPING INET6_ATON INET6_NTOA INET_ATON INET_NTOA "
    "IS_UUID JSON_ARRAY_APPEND "
    "JSON_ARRAY_INSERT JSON_DEPTH JSON_MERGE JSON_MERGE_PRESERVE JSON_OVERLAPS JSON_SEARCH "
    "LOAD_FILE MAKETIME MAKE_SET "
    "PERIOD_ADD PERIOD_DIFF POINT RANDOM_BYTES REGEXP_INSTR REGEXP_REPLACE REGEXP_SUBSTR SLEEP "
    "TO_BASE64 TO_SECONDS "
    "UNCOMPRESS UUID_SHORT WEIGHT_STRING";

bool HasName(std::string_view names, std::string_view name) { return IsListed(names, name, ' '); }

// The value of a literal that counts digits; -1 if it is none.
int DigitsIn(const Expr& value) {
  if (value.kind == Expr::kUnary && value.args[0].kind == Expr::kNumber) return 0;
  int digits = -1;
  if (value.kind == Expr::kNumber) std::from_chars(value.text.begin(), value.text.end(), digits);
  return std::min(digits, 30);
}

ValueType TypeOfRounding(const Expr& call) {
  const ValueType type = Merge(NumericType(call.args[0]), {ValueType::kInteger});
  const bool keeps_digits = call.text == "ROUND" || call.text == "TRUNCATE";
  if (type.is_open && type.is_exact() && call.text != "ABS" && !keeps_digits)
    return {ValueType::kInteger};
  if (type.kind != ValueType::kDecimal || call.text == "ABS") return type;
  if (!keeps_digits) return {ValueType::kInteger};
  const int digits = call.args.size() == 1 ? 0 : DigitsIn(call.args[1]);
  return digits < 0 ? type : ValueType{ValueType::kDecimal, static_cast<uint8_t>(digits)};
}

ValueType TypeOfParsedDate(const Expr& format) {
  if (format.kind != Expr::kText) return {ValueType::kDateTime, 6};
  const auto has = [&](std::string_view letters) {
    return std::ranges::any_of(letters, [&](char c) {
      return format.text.find(std::string{'%', c}) != std::string::npos;
    });
  };
  if (!has("HhIiklrSsTf")) return {ValueType::kDate};
  return {has("YymcdebMDjUuVvXxWaw") ? ValueType::kDateTime : ValueType::kTime,
          static_cast<uint8_t>(has("f") ? 6 : 0)};
}

// Whether the text that the call returns takes its collation from this argument.
bool GivesCollation(const Expr& call, ptrdiff_t argument) {
  if (HasName("CONCAT CONCAT_WS GROUP_CONCAT", call.text)) return true;
  if (call.text == "ELT" || call.text.starts_with("TRIM_")) return argument > 0;
  return argument == 0 &&
         !HasName("BIN CONV DATE_FORMAT DAYNAME FORMAT MONTHNAME OCT SPACE TIME_FORMAT", call.text);
}

ValueType TypeByOwnRule(const Expr& call) {
  const std::string_view name = call.text;
  const std::vector<Expr>& args = call.args;
  if (name == "IF") return Merge(args[1].type, args[2].type);
  if (name == "LAG" || name == "LEAD") return Merge(args[0].type, args[2].type);
  if (name == "MOD") return TypeOfArithmetic(args[0], "%", args[1]);
  if (name == "SUM" || name == "AVG") {
    const ValueType type = NumericType(args[0]);
    if (!type.is_exact() || type.is_open) return type;
    return {ValueType::kDecimal,
            static_cast<uint8_t>(std::min(type.scale + (name == "AVG" ? 4 : 0), 30))};
  }
  if (HasName("ABS CEIL CEILING FLOOR ROUND TRUNCATE", name)) return TypeOfRounding(call);
  if (name == "UNIX_TIMESTAMP" || name == "TIME_TO_SEC") {
    const uint8_t digits = FractionOf(args[0]);
    return {digits > 0 ? ValueType::kDecimal : ValueType::kInteger, digits};
  }
  if (name == "STR_TO_DATE") return TypeOfParsedDate(args[1]);
  if (name == "TIMESTAMPADD") return TypeOfDateSum(args[2], args[0].text, args[1]);
  if (name == "ADDTIME" || name == "SUBTIME") {
    ValueType type = TypeOfDateSum(args[0], "SECOND", args[1]);
    if (!type.is_string()) type.scale = std::max(type.scale, FractionOf(args[1]));
    return type;
  }
  if (args.size() == 2) {
    return args[1].kind == Expr::kInterval ? TypeOfDateSum(args[0], args[1].text, args[1].args[0])
                                           : TypeOfDateSum(args[0], "DAY", args[1]);
  }
  return {ValueType::kDateTime,
          static_cast<uint8_t>(std::clamp(DigitsIn(args[0]), 0, 6))};  // NOW(3)
}

}  // namespace

const Function* FindFunction(const Expr& call) {
  const auto count = static_cast<int>(call.args.size());
  const auto* const found = std::ranges::find_if(kMysqlFunctions, [&](const Function& function) {
    return count >= function.least && count <= function.most && HasName(function.name, call.text);
  });
  if (found == std::end(kMysqlFunctions)) return nullptr;
  // date('now') and format('%d', x) can only mean SQLite's functions.
  const bool has_text = count > 0 && call.args[0].kind == Expr::kText;
  if (has_text && call.args[0].text == "now" && HasName("DATE TIME", call.text)) return nullptr;
  if (has_text && call.text == "FORMAT" && call.args[0].text.find('%') != std::string_view::npos)
    return nullptr;
  return found;
}

uint8_t FractionOf(const Expr& value) {
  if (value.kind == Expr::kText || value.kind == Expr::kBlob) {
    const size_t point = value.text.rfind('.');
    return point == std::string_view::npos ? 0 : std::min<size_t>(value.text.size() - point - 1, 6);
  }
  const ValueType::Kind kind = value.type.kind;
  const bool is_open = kind == ValueType::kUnknown ||
                       (kind >= ValueType::kDouble && kind <= ValueType::kJson) ||
                       value.type.is_open;
  return is_open ? 6 : std::min<uint8_t>(value.type.scale, 6);
}

bool IsMissingFunction(std::string_view name) {
  return name.starts_with("ST_") || HasName(kMissingFunctions, name);
}

bool IsAggregate(const Expr& expr) {
  if (expr.kind != Expr::kCall || (expr.clauses != nullptr && expr.clauses->over.has_value()))
    return false;
  return HasName(kAggregates, expr.text) ||
         (HasName("MIN MAX", expr.text) && expr.args.size() == 1);
}

bool HasAggregate(const Expr& expr) {
  return IsAggregate(expr) || std::ranges::any_of(expr.args, HasAggregate);
}

bool IsNumeric(const Expr& expr) {
  if (expr.type.kind != ValueType::kUnknown) return expr.type.is_number();
  if (expr.kind == Expr::kBinary || expr.kind == Expr::kUnary)
    return HasName("+ - * / %", expr.text);
  if (expr.kind != Expr::kCall) return false;
  if (HasName("ABS AVG CEIL CEILING FLOOR MOD ROUND SUM TRUNCATE", expr.text)) return true;
  if (expr.text == "IF" && expr.args.size() == 3)
    return std::any_of(expr.args.begin() + 1, expr.args.end(), IsNumeric);
  return HasName("COALESCE GREATEST IFNULL LEAST MAX MIN", expr.text) &&
         std::ranges::any_of(expr.args, IsNumeric);
}

ValueType TypeOfCall(const Expr& call, bool has_mysql_semantics) {
  const Function* const function = FindFunction(call);
  if (function == nullptr || (function->use == kWithSemantics && !has_mysql_semantics)) return {};
  ValueType all{ValueType::kNull};
  ValueType text{ValueType::kText, 0,
                 call.text.starts_with("JSON") ? ValueType::kMindsCase : ValueType::kOfLiteral};
  uint8_t fraction = 0;
  bool has_bytes = false;
  for (const Expr& arg : call.args) {
    all = Merge(all, arg.type);
    if (GivesCollation(call, &arg - call.args.data())) {
      has_bytes |= arg.type.kind == ValueType::kBytes;
      AddCollation(arg.type, &text);
    }
    if (call.text != "CONVERT_TZ" || &arg == call.args.data())
      fraction = std::max(fraction, FractionOf(arg));
  }
  switch (function->result) {
    case 'B':
      return {ValueType::kBoolean};
    case 'i':
      return {ValueType::kInteger};
    case 'f':
      return {ValueType::kDouble};
    case 't':
      if (HasName("HEX MD5 SHA SHA1 SHA2 BIN_TO_UUID", call.text)) return {ValueType::kText};
      if (has_bytes) text.kind = ValueType::kBytes;
      return text;
    case 'b':
      return {ValueType::kBytes, 0, ValueType::kExplicitlyBinary};
    case 'j':
      return {ValueType::kJson, 0, ValueType::kMindsCase};
    case 'd':
      return {ValueType::kDate};
    case 'D':
      return {ValueType::kDateTime, fraction};
    case 'T':
      return {ValueType::kTime, fraction};
    case '1':
      return call.args[0].type;
    case '=':
      return all;
    default:
      return TypeByOwnRule(call);
  }
}

ValueType TypeOfCast(const Expr& cast) {
  ValueType type = TypeNamed(cast.text);
  if (cast.text == "TIMESTAMP") type.scale = FractionOf(cast.args[0]);
  return type;
}

// MySQL gives a text for a text, because only the value tells whether it has a time of day.
ValueType TypeOfDateSum(const Expr& date, std::string_view unit, const Expr& amount) {
  // A parameter is taken for a whole number of seconds.
  const bool may_have_fraction = amount.type.kind != ValueType::kUnknown;
  const uint8_t of_amount = unit == "SECOND" && may_have_fraction ? FractionOf(amount) : 0;
  const uint8_t digits = unit.ends_with("MICROSECOND") ? 6 : std::max(date.type.scale, of_amount);
  const bool is_of_days = HasName("DAY WEEK MONTH QUARTER YEAR YEAR_MONTH", unit);
  if (date.type.kind == ValueType::kTime)
    return {is_of_days ? ValueType::kDateTime : ValueType::kTime, digits};
  if (!date.type.is_date()) return {ValueType::kText};
  const bool keeps_date = date.type.kind == ValueType::kDate && is_of_days;
  return {keeps_date ? ValueType::kDate : ValueType::kDateTime, digits};
}

void CheckJsonPath(Cursor& cursor, const Expr& path) {
  if (path.kind != Expr::kText || !path.text.starts_with("$")) return;
  for (const std::string_view wildcard : {".*", "[*]", "**"}) {
    if (path.text.find(wildcard) == std::string_view::npos) continue;
    cursor.Refuse("a wildcard in a JSON path", "use json_each() or json_tree()");
  }
}

std::optional<sql::Collation> CollationNamed(std::string_view name) {
  if (const sql::Collation own = sql::CollationOfSqlite(name); own != sql::Collation::kBinary)
    return own;
  const std::string nearest = sql::NearestMysqlName(sql::NormalMysqlName(name));
  return nearest.empty() ? std::nullopt : std::optional(sql::CollationOfMysql(nearest));
}

}  // namespace sextant::mysql
