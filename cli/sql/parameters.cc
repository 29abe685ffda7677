// Values for a statement's parameters, and .parameter, which sets them.
#include "cli/sql/parameters.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "cli/sql/dot_commands.h"
#include "cli/sql/shell.h"
#include "cli/sql/value_text.h"
#include "common/base/text.h"
#include "sql/collation/unicode_text.h"
#include "sql/text/lexer.h"

namespace sextant::cli {
namespace {

constexpr size_t kMostParameters = 32766;  // SQLite's own limit
constexpr size_t kVeryLong = 4 << 20;      // a statement
constexpr size_t kLongLiteral = 1 << 10;

// Of a string or a blob; none for a blob whose digits are wrong.
std::optional<v1::SqlValue> ValueOfLiteral(const sql::Token& literal) {
  const bool is_blob = literal.kind == sql::Token::kBlob;
  std::string_view inner = literal.text.substr(is_blob ? 2 : 1);
  inner.remove_suffix(1);
  v1::SqlValue value;
  if (!is_blob) {
    value.set_text(absl::StrReplaceAll(std::string(inner), {{"''", "'"}}));  // quotes are doubled
    return value;
  }
  if (inner.size() % 2 != 0 || inner.find_first_not_of("0123456789abcdefABCDEF") != inner.npos) {
    return std::nullopt;
  }
  value.set_blob(absl::HexStringToBytes(absl::string_view(inner.data(), inner.size())));
  return value;
}

// Puts a value into a statement that is being rewritten.
void BindValue(v1::SqlStatement* statement, v1::SqlValue value) {
  v1::NamedValue* added = statement->add_named_parameters();
  added->set_name(Text(":sextant_", statement->named_parameters_size()));
  *added->mutable_value() = std::move(value);
  *statement->mutable_sql() += added->name();
}

// As SQLite's unistr() does it: a backslash stands before another, before 4 hexadecimal digits, or
// before u and 4, + and 6, or U and 8 of them.
std::optional<std::string> Unescaped(std::string_view text) {
  std::string plain;
  for (size_t at = 0; at < text.size();) {
    if (text[at] != '\\' || text.substr(at, 2) == "\\\\") {
      plain += text[at];
      at += text[at] == '\\' ? 2 : 1;
      continue;
    }
    const char kind = ++at < text.size() ? text[at] : '\0';
    const size_t digits = kind == '+' ? 6 : kind == 'U' ? 8 : 4;
    at += kind == '+' || kind == 'U' || kind == 'u' ? 1 : 0;
    const std::string_view hex = text.substr(std::min(at, text.size()), digits);
    uint32_t code = 0;
    if (hex.size() < digits || !absl::SimpleHexAtoi(std::string(hex), &code) || code > 0x10ffff) {
      return std::nullopt;
    }
    sql::AppendCode(code, &plain);
    at += digits;
  }
  return plain;
}

}  // namespace

void BindUnicodeTexts(v1::SqlStatement* statement) {
  if (statement->sql().find("unistr('") == std::string::npos) return;
  const std::string original = std::exchange(*statement->mutable_sql(), "");
  for (sql::Lexer lexer(original); !lexer.rest().empty();) {
    const sql::Token token = lexer.NextRaw();
    sql::Lexer call = lexer;
    const sql::Token argument = token.Is("UNISTR") && call.Take("(") ? call.Next() : sql::Token();
    std::optional<std::string> text;
    if (argument.kind == sql::Token::kString && call.Take(")")) {
      text = Unescaped(ValueOfLiteral(argument)->text());
    }
    if (!text.has_value()) {
      *statement->mutable_sql() += token.text;
      continue;
    }
    v1::SqlValue value;
    value.set_text(*std::move(text));
    BindValue(statement, std::move(value));
    lexer = call;
  }
}

void BindLongLiterals(v1::SqlStatement* statement) {
  if (statement->sql().size() < kVeryLong) return;
  const std::string original = std::exchange(*statement->mutable_sql(), "");
  for (sql::Lexer lexer(original); !lexer.rest().empty();) {
    const sql::Token token = lexer.NextRaw();
    const bool is_literal = token.kind == sql::Token::kString || token.kind == sql::Token::kBlob;
    std::optional<v1::SqlValue> value;
    if (is_literal && token.text.size() > kLongLiteral) value = ValueOfLiteral(token);
    if (value.has_value()) {
      BindValue(statement, *std::move(value));
    } else {
      *statement->mutable_sql() += token.text;
    }
  }
}

std::vector<std::string> ParametersIn(std::string_view sql) {
  std::vector<std::string> names;  // by their numbers, which SQLite gives them as it reads
  std::set<std::string_view> seen;
  for (sql::Lexer lexer(sql); !lexer.rest().empty();) {
    const sql::Token token = lexer.Next();
    if (token.kind != sql::Token::kParameter) continue;
    if (token.text[0] != '?') {
      if (seen.insert(token.text).second) names.emplace_back(token.text);
      continue;
    }
    size_t number = names.size() + 1;
    if (token.text != "?" && !absl::SimpleAtoi(std::string(token.text.substr(1)), &number)) break;
    if (number > kMostParameters) break;  // the server will say so
    while (names.size() < number) names.push_back(Text("?", names.size() + 1));
  }
  return names;
}

void Parameters::Bind(v1::SqlStatement* statement) const {
  if (statement->sql().find_first_of("?:@$") == std::string::npos) return;
  for (const std::string& name : ParametersIn(statement->sql())) {
    v1::SqlValue* added = statement->add_parameters();
    if (const auto value = values_.find(name); value != values_.end()) {
      *added = value->second;
    } else {
      added->set_null(true);
    }
  }
}

absl::Status SetParameter(Shell* shell, const std::vector<std::string>& arguments) {
  std::map<std::string, v1::SqlValue>& values = shell->parameters().values();
  const std::string& verb = arguments[0];
  if (verb == "init" && arguments.size() == 1) return absl::OkStatus();  // nothing to prepare here
  if (verb == "list" && arguments.size() == 1) {
    size_t width = 0;
    for (const auto& [name, value] : values) width = std::max(width, name.size());
    for (const auto& [name, value] : values) {
      shell->out() << name << std::string(width - name.size() + 1, ' ') << SqlLiteral(value)
                   << "\n";
    }
    return absl::OkStatus();
  }
  if (verb == "clear" && arguments.size() == 1) return values.clear(), absl::OkStatus();
  if (verb == "unset" && arguments.size() == 2) return values.erase(arguments[1]), absl::OkStatus();
  if (verb != "set" || arguments.size() != 3) {
    return absl::InvalidArgumentError(
        "usage: .parameter set NAME VALUE | unset NAME | list | clear");
  }
  const std::string& name = arguments[1];
  const std::vector<std::string> names = ParametersIn(name);
  if (names.empty() || names.back() != name) {
    return absl::InvalidArgumentError(
        Text("'", name, "' is not a parameter name: use a form such as :a, @a, $a or ?1"));
  }
  // An expression, or where it is none, text: as the sqlite3 shell takes it.
  v1::SqlValue value;
  const absl::Status status = shell->runner().Query(
      Text("SELECT ", arguments[2]), {}, [&](const v1::Row& row) { value = row.values(0); });
  if (absl::IsUnavailable(status)) return status;
  if (!status.ok()) value.set_text(arguments[2]);
  values[name] = value;
  return absl::OkStatus();
}

}  // namespace sextant::cli
