// Values as text. Reals go through SQLite's own printf, which knows its rounding.
#include "cli/sql/value_text.h"

#include <sqlite3.h>

#include <cctype>
#include <cmath>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "sql/text/quote.h"

namespace sextant::cli {
namespace {

std::string FormatReal(const char* format, double real) {
  char buffer[64];
  sqlite3_snprintf(sizeof buffer, buffer, format, real);
  return buffer;
}

// Enough digits to read the same number back; infinities as literals that overflow to them.
std::string ExactReal(double real) {
  if (std::isinf(real)) return real > 0 ? "1e999" : "-1e999";
  return FormatReal("%!.20g", real);
}

std::string_view UpToNul(const std::string& bytes) { return bytes.c_str(); }

std::string HexLiteral(std::string_view bytes) {
  return Text("X'", absl::BytesToHexString({bytes.data(), bytes.size()}), "'");
}

// A stand-in for a line end that the text does not contain.
std::string StandIn(std::string_view text, const char* short_form, const char* long_form) {
  std::string candidate = short_form;
  for (int i = 0; text.find(candidate) != std::string_view::npos; ++i) {
    candidate = i == 0 ? long_form : Text("(", short_form, i, ")");
  }
  return candidate;
}

std::string QuotedOnOneLine(std::string_view text) {
  const bool has_newline = text.find('\n') != std::string_view::npos;
  const bool has_return = text.find('\r') != std::string_view::npos;
  std::string inner(text), before, after;
  if (has_newline) {
    const std::string mark = StandIn(text, "\\n", "\\012");
    inner = absl::StrReplaceAll(inner, {{"\n", mark}});
    before = "replace(";
    after = Text(",'", mark, "',char(10))");
  }
  if (has_return) {
    const std::string mark = StandIn(text, "\\r", "\\015");
    inner = absl::StrReplaceAll(inner, {{"\r", mark}});
    before = "replace(" + before;
    after = Text(",'", mark, "',char(13))") + after;
  }
  return before + QuotedText(inner) + after;
}

}  // namespace

std::string QuotedText(std::string_view text) { return sql::InQuotes(text, '\''); }

std::string PlainText(const v1::SqlValue& value, std::string_view null) {
  switch (value.kind_case()) {
    case v1::SqlValue::kInteger:
      return std::to_string(value.integer());
    case v1::SqlValue::kReal:
      return FormatReal("%!.15g", value.real());
    case v1::SqlValue::kText:
      return std::string(UpToNul(value.text()));
    case v1::SqlValue::kBlob:
      return std::string(UpToNul(value.blob()));
    case v1::SqlValue::kNull:
    case v1::SqlValue::KIND_NOT_SET:
      break;
  }
  return std::string(null);
}

std::string SqlLiteral(const v1::SqlValue& value) {
  switch (value.kind_case()) {
    case v1::SqlValue::kInteger:
      return std::to_string(value.integer());
    case v1::SqlValue::kReal:
      return ExactReal(value.real());
    case v1::SqlValue::kText:
      return QuotedText(UpToNul(value.text()));
    case v1::SqlValue::kBlob:
      return HexLiteral(value.blob());
    case v1::SqlValue::kNull:
    case v1::SqlValue::KIND_NOT_SET:
      break;
  }
  return "NULL";
}

std::string ValuesText(const v1::Row& row, bool keeps_newlines) {
  std::string text = "VALUES(";
  for (const v1::SqlValue& value : row.values()) {
    if (text.back() != '(') text += ',';
    if (value.kind_case() != v1::SqlValue::kText) {
      text += SqlLiteral(value);
    } else if (value.text().find('\0') != std::string::npos) {
      text += "CAST(" + HexLiteral(value.text()) + " AS TEXT)";
    } else {
      text += keeps_newlines ? QuotedText(value.text()) : QuotedOnOneLine(value.text());
    }
  }
  return text + ")";
}

std::string JsonString(std::string_view text) {
  std::string json = "\"";
  for (char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const char* escape = c == '"'    ? "\\\""
                         : c == '\\' ? "\\\\"
                         : c == '\b' ? "\\b"
                         : c == '\f' ? "\\f"
                         : c == '\n' ? "\\n"
                         : c == '\r' ? "\\r"
                         : c == '\t' ? "\\t"
                                     : nullptr;
    if (escape != nullptr) {
      json += escape;
    } else if (byte < 0x20) {
      char buffer[8];
      sqlite3_snprintf(sizeof buffer, buffer, "\\u%04x", byte);
      json += buffer;
    } else {
      json += c;
    }
  }
  return json + "\"";
}

std::string JsonText(const v1::SqlValue& value) {
  if (IsNull(value)) return "null";
  if (value.kind_case() == v1::SqlValue::kText) return JsonString(value.text());
  if (value.kind_case() == v1::SqlValue::kBlob) return JsonString(value.blob());
  return SqlLiteral(value);
}

std::string QuotedName(std::string_view name) {
  bool is_plain = !name.empty() && std::isdigit(static_cast<unsigned char>(name[0])) == 0;
  for (char c : name) {
    is_plain = is_plain && (std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_');
  }
  if (is_plain && sqlite3_keyword_check(name.data(), static_cast<int>(name.size())) == 0) {
    return std::string(name);
  }
  return sql::InQuotes(name, '"');
}

}  // namespace sextant::cli
