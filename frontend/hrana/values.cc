// See values.h.
#include "frontend/hrana/values.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>
#include <optional>

#include "absl/strings/escaping.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "common/json/json_text.h"

namespace sextant::hrana {
namespace {

using frontend::JsonValue;

absl::Status InvalidValue(const std::string& what) { return absl::InvalidArgumentError(what); }

absl::StatusOr<sql::Value> ParseInteger(const JsonValue* value) {
  if (const auto text = value != nullptr ? value->text() : std::nullopt) {
    int64_t parsed = 0;
    const char* const end = text->data() + text->size();
    const auto [stopped, error] = std::from_chars(text->data(), end, parsed);
    if (error == std::errc() && stopped == end) return parsed;
  }
  // As people write it by hand.
  if (const auto integer = value != nullptr ? value->integer() : std::nullopt) return *integer;
  return InvalidValue(
      "the value of an integer must be a string with a 64-bit number, such as \"42\"");
}

absl::StatusOr<sql::Value> ParseBlob(const JsonValue& value) {
  const JsonValue* const base64 = value.Find("base64");
  if (base64 == nullptr) return sql::Blob{};  // the Go client leaves out what is empty
  const std::optional<std::string_view> text = base64->text();
  sql::Blob blob;
  if (text.has_value() && absl::Base64Unescape({text->data(), text->size()}, &blob.bytes))
    return blob;
  return InvalidValue("a blob must have its bytes in \"base64\", with the letters + and /");
}

// Base64 without padding, as the reference server sends it and the Go client insists on.
void AppendBlob(std::string_view bytes, std::string* out) {
  std::string text = absl::Base64Escape(absl::string_view(bytes.data(), bytes.size()));
  while (!text.empty() && text.back() == '=') text.pop_back();
  out->append(R"({"type":"blob","base64":")").append(text).append("\"}");
}

// JSON has no infinity, but a number beyond a double's range is read as one.
std::string RealText(double value) {
  if (std::isinf(value)) return value > 0 ? "1e999" : "-1e999";
  return JsonText(nlohmann::json(value));
}

// Most text does not, and the library's way costs more than the rest of an answer.
bool NeedsNoEscape(std::string_view text) {
  const auto is_plain = [](unsigned char c) { return c >= 0x20 && c != '"' && c != '\\'; };
  return std::ranges::all_of(text, is_plain) && IsUtf8(text);
}

}  // namespace

absl::StatusOr<sql::Value> ParseValue(const JsonValue& value) {
  const std::optional<std::string_view> type = value.FindText("type");
  if (!type.has_value()) {
    return InvalidValue(
        R"(a value must be an object with a type, such as {"type": "text", "value": "a"})");
  }
  const std::string_view name = *type;
  const JsonValue* const content = value.Find("value");
  if (name == "null") return std::monostate{};
  if (name == "integer") return ParseInteger(content);
  if (name == "blob") return ParseBlob(value);
  if (name == "float") {
    if (const auto number = content != nullptr ? content->number() : std::nullopt) return *number;
    return InvalidValue("the value of a float must be a number");
  }
  if (name == "text") {
    if (const auto text = value.FindText("value")) return std::string(*text);
    return InvalidValue("the value of a text must be a string");
  }
  return InvalidValue(
      Text("unknown value type ", name, ": the types are null, integer, float, text and blob"));
}

void AppendValue(const sql::Value& value, std::string* out) {
  if (const auto* integer = std::get_if<int64_t>(&value)) {
    out->append(Text(R"({"type":"integer","value":")", *integer, "\"}"));
  } else if (const auto* real = std::get_if<double>(&value)) {
    out->append(Text(R"({"type":"float","value":)", RealText(*real), "}"));
  } else if (const auto* text = std::get_if<std::string>(&value)) {
    if (!IsUtf8(*text)) return AppendBlob(*text, out);
    out->append(R"({"type":"text","value":)");
    AppendText(*text, out);
    out->push_back('}');
  } else if (const auto* blob = std::get_if<sql::Blob>(&value)) {
    AppendBlob(blob->bytes, out);
  } else {
    out->append(R"({"type":"null"})");
  }
}

void AppendRow(const sql::Row& row, std::string* out) {
  out->push_back('[');
  for (size_t i = 0; i < row.size(); ++i) {
    if (i > 0) out->push_back(',');
    AppendValue(row[i], out);
  }
  out->push_back(']');
}

void AppendText(std::string_view text, std::string* out) {
  if (NeedsNoEscape(text)) {
    out->push_back('"');
    out->append(text);
    out->push_back('"');
    return;
  }
  out->append(JsonText(nlohmann::json(text)));
}

void AppendTextOrNull(std::string_view text, std::string* out) {
  if (!text.empty()) return AppendText(text, out);
  out->append("null");
}

}  // namespace sextant::hrana
