// See names.h.
#include "sql/collation/names.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "common/base/text.h"

namespace sextant::sql {
namespace {

struct CollationNames {
  std::string_view sqlite, mysql;
};
// In the order of the enum.
constexpr CollationNames kCollationNames[] = {{"BINARY", "utf8mb4_bin"},
                                              {"NOCASE", "utf8mb4_nocase_ci"},
                                              {"RTRIM", "utf8mb4_bin"},
                                              {"sextant_general_300", "utf8mb4_general_ci"},
                                              {"sextant_uca_400", "utf8mb4_unicode_ci"},
                                              {"sextant_uca_520", "utf8mb4_unicode_520_ci"},
                                              {"sextant_uca_900", "utf8mb4_0900_ai_ci"}};

// kBinary if none fits.
template <typename Fits>
Collation FirstCollation(Fits fits) {
  const auto* const found = std::ranges::find_if(kCollationNames, fits);
  return static_cast<Collation>(found == std::end(kCollationNames) ? 0 : found - kCollationNames);
}

std::string_view WithoutCharset(std::string_view name) { return name.substr(name.find('_') + 1); }

}  // namespace

std::string_view SqliteName(Collation collation) {
  return kCollationNames[static_cast<int>(collation)].sqlite;
}

Collation CollationOfSqlite(std::string_view name) {
  return FirstCollation([name](const CollationNames& one) {
    return one.sqlite == name || absl::EqualsIgnoreCase({one.sqlite.data(), one.sqlite.size()},
                                                        {name.data(), name.size()});
  });
}

std::string_view MysqlName(Collation collation) {
  return kCollationNames[static_cast<int>(collation)].mysql;
}

Collation CollationOfMysql(std::string_view name) {
  return FirstCollation([name](const CollationNames& one) {
    return WithoutCharset(one.mysql) == WithoutCharset(name);
  });
}

std::string NormalMysqlName(std::string_view name) {
  const std::string lower = absl::AsciiStrToLower(Text(name));
  return lower.starts_with("utf8_") ? "utf8mb3" + lower.substr(4) : lower;
}

// Text is always UTF-8. The substitutes let dumps with the defaults of other servers load.
std::string NearestMysqlName(std::string_view name) {
  const std::string_view rules = WithoutCharset(name);
  const bool is_utf8 = name.starts_with("utf8mb3_") || name.starts_with("utf8mb4_");
  if (name.ends_with("_bin") && is_utf8) return std::string(name);
  if (const Collation same = CollationOfMysql(name); same != Collation::kBinary) {
    return std::string(is_utf8 ? name : MysqlName(same));
  }
  if (name == "latin1_swedish_ci") return std::string(MysqlName(Collation::kGeneral));
  if (name.ends_with("uca1400_ai_ci")) return std::string(MysqlName(Collation::kUca900));
  const bool minds_case = name == "binary" || name.ends_with("_bin") || rules == "general_cs" ||
                          rules == "0900_as_cs" || name.ends_with("uca1400_as_cs");
  return std::string(minds_case ? MysqlName(Collation::kBinary) : "");
}

std::string SubstitutionWarning(std::string_view name) {
  const std::string nearest = NearestMysqlName(name);
  if (nearest.empty() || nearest == name || name == "binary" || name.ends_with("_bin")) return "";
  return Text("the collation ", name, " does not exist here, so ", nearest, " is used");
}

}  // namespace sextant::sql
