// See sql_mode.h.
#include "frontend/dialect/sql_mode.h"

#include <utility>

#include "common/base/text.h"
#include "frontend/dialect/mysql_lists.h"
#include "frontend/dialect/name_list.h"

namespace sextant::mysql {
namespace {

// Of the accepted modes that have no bit, the frontend obeys NO_AUTO_VALUE_ON_ZERO. The others say
// what is always so: blanks may follow a function's name, and no directory or engine is chosen.
constexpr std::string_view kAcceptedModes =
    "ERROR_FOR_DIVISION_BY_ZERO,IGNORE_SPACE,NO_AUTO_VALUE_ON_ZERO,NO_DIR_IN_CREATE,"
    "NO_ENGINE_SUBSTITUTION,NO_UNSIGNED_SUBTRACTION,NO_ZERO_DATE,NO_ZERO_IN_DATE,"
    "ONLY_FULL_GROUP_BY,PIPES_AS_CONCAT,STRICT_ALL_TABLES,STRICT_TRANS_TABLES,TRADITIONAL";
constexpr std::string_view kTraditionalModes =
    "STRICT_TRANS_TABLES,STRICT_ALL_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO,"
    "NO_ENGINE_SUBSTITUTION";
// MariaDB's dumps name its own modes. These say what is always so, and are dropped.
constexpr std::string_view kDroppedModes =
    "IGNORE_BAD_TABLE_OPTIONS,NO_AUTO_CREATE_USER,TIME_ROUND_FRACTIONAL";
constexpr std::string_view kOtherModesOfMariadb =
    "DB2,EMPTY_STRING_IS_NULL,MAXDB,MSSQL,MYSQL323,MYSQL40,NO_FIELD_OPTIONS,NO_KEY_OPTIONS,"
    "NO_TABLE_OPTIONS,ORACLE,POSTGRESQL,SIMULTANEOUS_ASSIGNMENT";

constexpr std::pair<sql::Collation, SqlMode> kLiteralModes[] = {
    {sql::Collation::kBinary, kLiteralsBinary},
    {sql::Collation::kUca400, kLiteralsUca400},
    {sql::Collation::kUca520, kLiteralsUca520},
    {sql::Collation::kUca900, kLiteralsUca900}};

}  // namespace

uint32_t BitOfLiterals(sql::Collation collation) {
  for (const auto& [one, bit] : kLiteralModes) {
    if (one == collation) return bit;
  }
  return 0;
}

sql::Collation CollationOfLiterals(uint32_t modes) {
  for (const auto& [collation, bit] : kLiteralModes) {
    if ((modes & bit) != 0) return collation;
  }
  return sql::Collation::kGeneral;
}

absl::StatusOr<std::string> ReadSqlMode(std::string_view value) {
  constexpr size_t kMaxModeBytes = 2048;
  if (value.size() > kMaxModeBytes) return absl::OutOfRangeError("sql_mode is too long");
  std::string given(value == "0" ? "" : value);
  std::erase(given, ' ');
  for (const std::string_view mode : NamesOf(given)) {
    if (mode.empty() || IsListed(kAcceptedModes, mode) || IsListed(kDroppedModes, mode)) continue;
    if (IsListed(kListedModes, mode) || IsListed(kOtherModesOfMariadb, mode))
      return absl::UnimplementedError(Text("sql_mode ", mode, " is not supported: leave it out"));
    return absl::OutOfRangeError(Text("sql_mode is a list of modes, and ", mode, " is none"));
  }
  if (IsListed(given, "TRADITIONAL")) given += Text(",", kTraditionalModes);
  std::string modes;
  for (const std::string_view mode : NamesOf(kListedModes)) {
    if (IsListed(given, mode)) modes += Text(modes.empty() ? "" : ",", mode);
  }
  return modes;
}

uint32_t BitsOfSqlMode(std::string_view modes) {
  const auto with = [&](std::string_view mode, uint32_t bit) {
    return IsListed(modes, mode) ? bit : 0;
  };
  const auto without = [&](std::string_view mode, uint32_t bit) { return with(mode, bit) ^ bit; };
  return (without("STRICT_TRANS_TABLES", kLenient) & without("STRICT_ALL_TABLES", kLenient)) |
         without("ERROR_FOR_DIVISION_BY_ZERO", kDividesByZero) |
         without("PIPES_AS_CONCAT", kPipesAsOr) | with("NO_ZERO_DATE", kNoZeroDate) |
         with("NO_ZERO_IN_DATE", kNoZeroInDate) |
         with("NO_UNSIGNED_SUBTRACTION", kNoUnsignedSubtraction) |
         with("ONLY_FULL_GROUP_BY", kOnlyFullGroupBy);
}

// Without mysql_semantics, "||" always joins texts.
std::string SqlModeInForce(const std::string* own, bool has_mysql_semantics) {
  constexpr std::string_view kPipes = "PIPES_AS_CONCAT";
  if (own == nullptr)
    return Text(kPipes,
                has_mysql_semantics ? ",STRICT_TRANS_TABLES,ERROR_FOR_DIVISION_BY_ZERO" : "");
  if (has_mysql_semantics || IsListed(*own, kPipes)) return *own;
  return Text(kPipes, own->empty() ? "" : ",", *own);
}

}  // namespace sextant::mysql
