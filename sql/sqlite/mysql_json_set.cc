// See mysql_call.h: JSON_SET, JSON_INSERT and JSON_REPLACE. They edit the text that SQLite's json()
// has checked and freed of blanks, so that the rest of a document stays as it is.
#include <algorithm>
#include <charconv>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>

#include "absl/strings/ascii.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "sql/sqlite/mysql_call.h"

namespace sextant::sql::mysql_functions {
namespace {

// Of the string that `json` begins with.
size_t QuotedSize(std::string_view json) {
  size_t at = 1;
  while (at < json.size() && json[at] != '"') at += json[at] == '\\' ? 2 : 1;
  return std::min(at + 1, json.size());
}

// nullopt: it is no string.
std::optional<std::string> Unquoted(std::string_view json) {
  if (json.size() < 2 || json.front() != '"' || json.back() != '"') return std::nullopt;
  if (json.find('\\') == std::string_view::npos) return Text(json.substr(1, json.size() - 2));
  if (QuotedSize(json) != json.size()) return std::nullopt;
  const nlohmann::json text = TryParseJson(json);
  return text.is_string() ? std::optional(text.get<std::string>()) : std::nullopt;
}

// Takes a key or a value, and the separator behind it, off the inside of an object or array.
std::string_view TakeItem(std::string_view* items) {
  size_t at = 0;
  for (int depth = 0; at < items->size();) {
    const char c = (*items)[at];
    if (depth == 0 && (c == ',' || c == ':')) break;
    depth += c == '[' || c == '{' ? 1 : c == ']' || c == '}' ? -1 : 0;
    at += c == '"' ? QuotedSize(items->substr(at)) : 1;
  }
  const std::string_view item = items->substr(0, at);
  items->remove_prefix(std::min(at + 1, items->size()));
  return item;
}

std::string_view InsideOf(std::string_view json) {
  return json.size() < 2 ? std::string_view() : json.substr(1, json.size() - 2);
}

// One step of a path.
struct Leg {
  std::optional<std::string> key;
  int64_t index = 0;
  bool is_from_end = false;  // then -1 is the last element
};

// .key, ."key", [2], [last] or [last-2]; also SQLite's [#] and [#-1]. nullopt: it is none of them.
std::optional<Leg> TakeLeg(std::string_view* path) {
  if (path->starts_with('.')) {
    path->remove_prefix(1);
    const bool is_quoted = path->starts_with('"');
    const std::string_view key =
        path->substr(0, is_quoted ? QuotedSize(*path) : path->find_first_of(".["));
    path->remove_prefix(key.size());
    const Leg leg{.key = is_quoted ? Unquoted(key) : std::string(key)};
    const bool is_valid = is_quoted ? leg.key.has_value() : !key.empty() && key.back() != '*';
    return is_valid ? std::optional(leg) : std::nullopt;
  }
  const size_t end = path->find(']');
  if (!path->starts_with('[') || end == std::string_view::npos) return std::nullopt;
  std::string inside(path->substr(1, end - 1));
  path->remove_prefix(end + 1);
  std::erase_if(inside, absl::ascii_isspace);
  const size_t word = inside.starts_with("last") ? 4 : inside.starts_with('#') ? 1 : 0;
  int32_t number = 0;
  const auto read = std::from_chars(inside.data() + word, inside.data() + inside.size(), number);
  const bool is_number = read.ec == std::errc() && read.ptr == inside.data() + inside.size();
  const bool is_valid = word == 0 ? is_number && number >= 0
                                  : inside.size() == word || (is_number && inside[word] == '-');
  if (!is_valid) return std::nullopt;
  return Leg{.index = int64_t{number} - (word == 4 ? 1 : 0), .is_from_end = word > 0};
}

// What a leg leads to from a value.
struct Found {
  std::string_view value;      // empty: nothing
  bool is_before_all = false;  // as [last-5] in a short array
};

// A value that is no array counts as one with itself as the only element.
Found Follow(std::string_view json, const Leg& leg) {
  if (leg.key.has_value()) {
    for (std::string_view rest = json.starts_with('{') ? InsideOf(json) : ""; !rest.empty();) {
      const bool is_it = Unquoted(TakeItem(&rest)) == leg.key;
      if (const std::string_view value = TakeItem(&rest); is_it) return {value};
    }
    return {};
  }
  std::string_view items = json.starts_with('[') ? InsideOf(json) : json;
  int64_t index = leg.index;
  for (std::string_view rest = items; leg.is_from_end && !rest.empty(); TakeItem(&rest)) ++index;
  if (index < 0) return {.is_before_all = true};
  for (; index > 0 && !items.empty(); --index) TakeItem(&items);
  return {TakeItem(&items)};
}

// `parent` with the value at the place that it lacks. Only an object can get a key.
std::string Extended(std::string_view parent, const Leg& leg, bool is_before_all,
                     std::string_view value) {
  if (leg.key.has_value() && !parent.starts_with('{')) return std::string(parent);
  const bool has_brackets = leg.key.has_value() || parent.starts_with('[');
  const std::string_view items = has_brackets ? InsideOf(parent) : parent;
  const std::string_view comma = items.empty() ? "" : ",";
  if (leg.key.has_value())
    return Text("{", items, comma, JsonText(nlohmann::json(*leg.key)), ":", value, "}");
  return is_before_all ? Text("[", value, comma, items, "]") : Text("[", items, comma, value, "]");
}

// False: it is no path. Only its last leg may be missing from the document.
bool SetAtPath(std::string_view function, std::string_view path, std::string_view value,
               std::string* document) {
  if (!path.starts_with('$')) return false;
  path.remove_prefix(1);
  const auto replace = [document](std::string_view part, std::string_view by) {
    document->replace(part.data() - document->data(), part.size(), by);
  };
  std::string_view here = *document;
  for (size_t legs = 0; !path.empty(); ++legs) {
    const std::optional<Leg> leg = TakeLeg(&path);
    if (!leg.has_value() || legs == kMaxJsonDepth) return false;
    if (here.empty()) continue;
    const Found found = Follow(here, *leg);
    if (found.value.empty() && path.empty() && function != "JSON_REPLACE")
      replace(here, Extended(here, *leg, found.is_before_all, value));
    here = found.value;
  }
  if (!here.empty() && function != "JSON_INSERT") replace(here, value);
  return true;
}

// (document, an array of paths and values in turn, the function's name)
Value SetInJson(Call& call) {
  if (!call.HasRoomFor(static_cast<double>(call.text(0).size() + 2 * call.text(1).size())))
    return {};
  std::string document(call.text(0));
  for (std::string_view rest = InsideOf(call.text(1)); !rest.empty();) {
    const std::string_view path = TakeItem(&rest), value = TakeItem(&rest);
    if (value.empty())
      return call.Fail(1582, Text("Incorrect parameter count in the call to ", call.text(2), "()"));
    if (path == "null") return {};
    if (!SetAtPath(call.text(2), Unquoted(path).value_or(""), value, &document))
      return call.Fail(3143, Text("Invalid JSON path expression ", path.substr(0, 100)));
  }
  return document;
}

constexpr Definition kJsonSetFunctions[] = {{"mysql_json_set", 3, SetInJson}};

}  // namespace

std::span<const Definition> JsonSetFunctions() { return kJsonSetFunctions; }

}  // namespace sextant::sql::mysql_functions
