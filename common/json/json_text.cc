// See json_text.h.
#include "common/json/json_text.h"

#include <algorithm>
#include <nlohmann/json.hpp>

namespace sextant {
namespace {

template <typename Json>
std::string Written(const Json& json, int indent) {
  return json.dump(indent, ' ', /*ensure_ascii=*/false, Json::error_handler_t::replace);
}

}  // namespace

std::string JsonText(const nlohmann::json& json, int indent) { return Written(json, indent); }
std::string JsonText(const nlohmann::ordered_json& json, int indent) {
  return Written(json, indent);
}

JsonShape MeasureJson(std::string_view text) {
  JsonShape shape;
  size_t depth = 0;
  const char* const bytes = text.data();
  for (size_t at = 0, size = text.size(); at < size; ++at) {
    const char c = bytes[at];
    if (c == '"') {
      for (++at; at < size && bytes[at] != '"'; ++at) at += bytes[at] == '\\' ? 1 : 0;
    } else if (c == '[' || c == '{') {
      shape.depth = std::max(shape.depth, ++depth);
      ++shape.nodes;
    } else if (c == ',' || c == ':') {
      ++shape.nodes;
    } else if ((c == ']' || c == '}') && depth > 0) {
      --depth;
    }
  }
  return shape;
}

std::string JsonTooDeep() {
  return "JSON is nested more than " + std::to_string(kMaxJsonDepth) + " deep";
}

template <typename Json>
Json ParseJson(std::string_view text) {
  if (MeasureJson(text).depth > kMaxJsonDepth) {
    constexpr int kSyntaxError = 101;
    throw Json::parse_error::create(kSyntaxError, size_t{0}, JsonTooDeep(), nullptr);
  }
  return Json::parse(text);
}
template nlohmann::json ParseJson(std::string_view);
template nlohmann::ordered_json ParseJson(std::string_view);

template <typename Json>
Json TryParseJson(std::string_view text) {
  if (MeasureJson(text).depth > kMaxJsonDepth) return Json(Json::value_t::discarded);
  return Json::parse(text, nullptr, /*allow_exceptions=*/false);
}
template nlohmann::json TryParseJson(std::string_view);
template nlohmann::ordered_json TryParseJson(std::string_view);

}  // namespace sextant
