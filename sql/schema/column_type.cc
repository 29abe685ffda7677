// See column_type.h.
#include "sql/schema/column_type.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "common/base/text.h"
#include "sql/schema/sql_reader.h"

namespace sextant::schema {
namespace {

struct KnownType {
  std::string_view name;
  Family family;
  int64_t bytes = 0;
  std::string_view declared = {};  // where the name has the wrong affinity
};
constexpr KnownType kKnownTypes[] = {
    {"integer", Family::kInteger, 8},
    {"int", Family::kInteger, 4},
    {"varchar", Family::kChar},
    {"char", Family::kChar},
    {"text", Family::kText, 0xffff},
    {"bigint", Family::kInteger, 8},
    {"tinyint", Family::kInteger, 1},
    {"smallint", Family::kInteger, 2},
    {"mediumint", Family::kInteger, 3},
    {"decimal", Family::kDecimal},
    {"float", Family::kFloat, 4},
    {"double", Family::kFloat, 8},
    {"bit", Family::kBit},
    {"year", Family::kYear},
    {"date", Family::kDate},
    {"datetime", Family::kDateTime},
    {"timestamp", Family::kDateTime},
    {"time", Family::kTime},
    {"tinytext", Family::kText, 0xff},
    {"mediumtext", Family::kText, 0xffffff},
    {"longtext", Family::kText, 0xffffffff},
    {"binary", Family::kBinary, 0, "BINARY BLOB"},
    {"varbinary", Family::kBinary, 0, "VARBINARY BLOB"},
    {"tinyblob", Family::kBlob, 0xff},
    {"blob", Family::kBlob, 0xffff},
    {"mediumblob", Family::kBlob, 0xffffff},
    {"longblob", Family::kBlob, 0xffffffff},
    {"enum", Family::kEnum, 0, "ENUM TEXT"},
    {"set", Family::kSet, 0, "SET_OF TEXT"},
    {"json", Family::kJson, 0, "JSON TEXT"},
    {"uuid", Family::kUuid, 0, "UUID TEXT"},
};
constexpr std::pair<std::string_view, std::string_view> kTypeSynonyms[] = {
    {"bool", "tinyint"},
    {"boolean", "tinyint"},
    {"int1", "tinyint"},
    {"int2", "smallint"},
    {"int4", "int"},
    {"int8", "bigint"},
    {"numeric", "decimal"},
    {"dec", "decimal"},
    {"fixed", "decimal"},
    {"real", "double"},
    {"double precision", "double"},
    {"character", "char"},
    {"nchar", "char"},
    {"national char", "char"},
    {"nvarchar", "varchar"},
    {"national varchar", "varchar"},
    {"character varying", "varchar"},
    {"binary blob", "binary"},
    {"varbinary blob", "varbinary"},
    {"enum text", "enum"},
    {"set_of text", "set"},
    {"json text", "json"},
    {"uuid text", "uuid"},
};
constexpr std::pair<std::string_view, std::string_view> kCounterTypes[] = {
    {"binary", "INT"}, {"Binary", "INT UNSIGNED"}, {"BINARy", "BIGINT UNSIGNED"}};

const KnownType* FindKnown(std::string_view name) {
  const auto* const found = std::ranges::find(kKnownTypes, name, &KnownType::name);
  return found != std::end(kKnownTypes) ? found : nullptr;
}

bool IsWordOfType(const SqlReader& in, bool is_first, bool is_stored) {
  const sql::Token word = in.Peek();
  if (word.kind == sql::Token::kQuotedName || word.kind == sql::Token::kString) return true;
  if (word.kind != sql::Token::kWord ||
      word.IsAnyOf({"CONSTRAINT", "PRIMARY", "NOT", "NULL", "UNIQUE", "CHECK", "DEFAULT", "COLLATE",
                    "REFERENCES", "AS", "DEFERRABLE"}) ||
      in.Is("GENERATED ALWAYS")) {
    return false;
  }
  if (is_stored) return true;
  return !in.Is("CHARACTER SET") && (is_first || !word.Is("BINARY")) &&
         !word.IsAnyOf({"AUTO_INCREMENT", "COMMENT", "CHARSET", "ON", "KEY", "FIRST", "AFTER",
                        "VISIBLE", "INVISIBLE"});
}

bool ReadSign(SqlReader& in, ColumnType* type) {
  const std::string_view sign = in.AcceptAny({"UNSIGNED", "ZEROFILL", "SIGNED"});
  type->is_unsigned |= !sign.empty() && sign != "SIGNED";
  return !sign.empty();
}

// SQLite takes any numbers there, so what MySQL would not take counts as absent.
void ReadArguments(std::string_view text, ColumnType* type) {
  SqlReader in(text);
  while (in.Peek().kind == sql::Token::kString) {
    type->values.push_back(in.Name());
    in.Accept(",");
  }
  const int64_t length = in.Number();
  if (in.status().ok()) type->length = length;
  if (in.Accept(",")) type->scale = in.Number();
}

void Identify(ColumnType* type) {
  if (type->name == "bool" || type->name == "boolean") type->length = 1;
  // NUMERIC alone is SQLite's name for any number.
  if (type->name == "numeric" && !type->length.has_value()) return;
  if (type->name == "float" && type->length.has_value() && !type->scale.has_value()) {
    if (*std::exchange(type->length, std::nullopt) > 24) type->name = "double";
  }
  for (const auto& [synonym, name] : kTypeSynonyms) {
    if (type->name == synonym) type->name = name;
  }
  const KnownType* const known = FindKnown(type->name);
  if (known == nullptr) return;
  type->family = known->family;
  type->bytes = known->bytes;
}

std::string Arguments(const ColumnType& type) {
  if (!type.length.has_value()) return "";
  return Text("(", *type.length, type.scale.has_value() ? Text(",", *type.scale) : "", ")");
}

}  // namespace

bool ColumnType::is_text() const {
  return family == Family::kChar || family == Family::kText || family == Family::kEnum ||
         family == Family::kSet;
}

std::string ColumnType::Text() const {
  std::string list;
  for (const std::string& value : values) list += (list.empty() ? "(" : ",") + Quoted(value, '\'');
  return name + (list.empty() ? Arguments(*this) : list + ")") + (is_unsigned ? " unsigned" : "");
}

std::string ColumnType::Declared() const {
  const KnownType* const known = FindKnown(name);
  const bool is_renamed = known != nullptr && !known->declared.empty();
  return sextant::Text(is_renamed ? std::string(known->declared) : absl::AsciiStrToUpper(name),
                       is_unsigned ? " UNSIGNED" : "", Arguments(*this));
}

ColumnType ReadColumnType(SqlReader& in, bool is_stored) {
  ColumnType type;
  while (IsWordOfType(in, type.name.empty(), is_stored)) {
    if (!ReadSign(in, &type)) type.name += (type.name.empty() ? "" : " ") + Lower(in.Name());
  }
  if (in.Is("(")) {
    ReadArguments(in.Parenthesized(), &type);
    while (ReadSign(in, &type)) {
    }
  }
  Identify(&type);
  return type;
}

ColumnType ParseColumnType(std::string_view declared) {
  SqlReader in(declared);
  return ReadColumnType(in, /*is_stored=*/true);
}

std::string_view CounterCollation(const ColumnType& type) {
  if (type.bytes < 8) return kCounterTypes[type.is_unsigned ? 1 : 0].first;
  return type.is_unsigned ? kCounterTypes[2].first : "";
}

std::string_view CounterType(std::string_view collation) {
  for (const auto& [spelling, type] : kCounterTypes) {
    if (collation == spelling) return type;
  }
  return "INTEGER";
}

}  // namespace sextant::schema
