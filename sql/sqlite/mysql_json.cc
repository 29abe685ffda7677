// See mysql_call.h: functions of JSON. Their arguments come from SQLite's JSON functions, which
// have checked them.
#include <algorithm>
#include <charconv>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "absl/strings/ascii.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "sql/sqlite/mysql_call.h"

namespace sextant::sql::mysql_functions {
namespace {

using Json = nlohmann::json;

std::optional<Json> DocumentAt(Call& call, size_t i) {
  constexpr double kNodeBytes = 64;
  if (!call.HasRoomFor(kNodeBytes * static_cast<double>(MeasureJson(call.text(i)).nodes)))
    return std::nullopt;
  Json document = TryParseJson(call.text(i));
  if (!document.is_discarded()) return document;
  call.Fail(3141, "Invalid JSON text, or one that is nested too deeply");
  return std::nullopt;
}

// MySQL writes a blank after each comma and colon.
std::string Spaced(std::string_view json) {
  std::string spaced;
  bool is_in_text = false;
  for (size_t at = 0; at < json.size(); ++at) {
    const char c = json[at];
    spaced.push_back(c);
    if (c == '"') is_in_text = !is_in_text;
    if (c == '\\' && at + 1 < json.size()) spaced.push_back(json[++at]);
    if (!is_in_text && (c == ',' || c == ':')) spaced.push_back(' ');
  }
  return spaced;
}

Value Unquote(Call& call) {
  const std::string_view text = call.text(0);
  if (text.size() < 2 || text.front() != '"' || text.back() != '"') return std::string(text);
  const std::optional<Json> document = DocumentAt(call, 0);
  return document.has_value() ? document->get<std::string>() : Value();
}

// A scalar as SQL's value. Null, an array or an object becomes bytes that are the same for equal
// ones. With a second argument, the types also sort as in MySQL: null, numbers, texts, objects,
// arrays, and then false and true.
Value JsonComparand(Call& call) {
  // A sort calls this for each row, and the parser is slow.
  const std::string_view text = call.text(0);
  int64_t whole = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), whole);
  if (error == std::errc() && end == text.end()) return whole;
  if (text.size() > 1 && text.front() == '"' && text.find('\\') == std::string_view::npos)
    return std::string(text.substr(1, text.size() - 2));
  const std::optional<Json> document = DocumentAt(call, 0);
  if (!document.has_value()) return {};
  if (document->is_string()) return document->get<std::string>();
  if (call.size() > 1 && document->is_null()) return -std::numeric_limits<double>::infinity();
  if (call.size() > 1 && !document->is_number())
    return Blob{Text(document->is_object()  ? 1
                     : document->is_array() ? 2
                                            : 3,
                     JsonText(*document))};
  if (document->is_boolean()) return document->get<bool>() ? 1 : 0;
  if (document->is_number_integer() && call.real(0) < 9e18) return document->get<int64_t>();
  return document->is_number() ? Value(document->get<double>()) : Blob{JsonText(*document)};
}

// Of the name that SQLite's json_type() gives.
Value JsonTypeName(Call& call) {
  const std::string_view name = call.text(0);
  if (name == "true" || name == "false") return "BOOLEAN";
  return name == "text" ? "STRING" : name == "real" ? "DOUBLE" : absl::AsciiStrToUpper(Text(name));
}

Value JsonLength(Call& call) {
  const std::optional<Json> document = DocumentAt(call, 0);
  return document.has_value() && document->is_structured() ? static_cast<int64_t>(document->size())
                                                           : 1;
}

Value JsonKeys(Call& call) {
  const std::optional<Json> document = DocumentAt(call, 0);
  if (!document.has_value() || !document->is_object()) return {};
  std::vector<std::string> keys;
  for (const auto& member : document->items()) keys.push_back(member.key());
  std::ranges::stable_sort(keys, {}, &std::string::size);
  return Spaced(JsonText(Json(keys)));
}

// `steps` bounds the work, because a function cannot be interrupted.
bool Contains(const Json& whole, const Json& part, int64_t* steps) {
  if (--*steps < 0) return false;
  if (whole.is_array()) {
    const auto is_within = [&](const Json& wanted) {
      return std::any_of(whole.begin(), whole.end(), [&](const Json& element) {
        return (!part.is_array() || element.is_array() == wanted.is_array())
                   ? Contains(element, wanted, steps)
                   : --*steps < 0;
      });
    };
    return part.is_array()
               ? std::all_of(part.begin(), part.end(),
                             [&](const Json& one) { return is_within(one) && *steps >= 0; })
               : is_within(part);
  }
  if (!whole.is_object() || !part.is_object()) return whole == part;
  for (const auto& member : part.items()) {
    const auto found = whole.find(member.key());
    if (found == whole.end() || !Contains(*found, member.value(), steps)) return false;
  }
  return true;
}

Value JsonContains(Call& call) {
  const std::optional<Json> whole = DocumentAt(call, 0), part = DocumentAt(call, 1);
  if (!whole.has_value() || !part.has_value()) return {};
  int64_t steps = 20'000'000;
  const bool is_contained = Contains(*whole, *part, &steps);
  if (steps < 0)
    return call.Fail(
        1235, "JSON_CONTAINS() of arrays this long is not supported: join json_each() of both");
  return is_contained ? 1 : 0;
}

constexpr Definition kJsonFunctions[] = {
    {"mysql_json", 1, [](Call& call) { return Value(Spaced(call.text(0))); }},
    {"mysql_json_unquote", 1, Unquote},
    {"mysql_json_comparand", 1, JsonComparand},
    {"mysql_json_type", 1, JsonTypeName},
    {"mysql_json_length", 1, JsonLength},
    {"mysql_json_keys", 1, JsonKeys},
    {"mysql_json_contains", 2, JsonContains},
};

}  // namespace

std::span<const Definition> JsonFunctions() { return kJsonFunctions; }

}  // namespace sextant::sql::mysql_functions
