// See json_text.h.
#include "common/json/json_text.h"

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

template <typename Json>
Json ParseJson(std::string_view text) {
  return Json::parse(text);
}
template nlohmann::json ParseJson(std::string_view);
template nlohmann::ordered_json ParseJson(std::string_view);

template <typename Json>
Json TryParseJson(std::string_view text) {
  return Json::parse(text, nullptr, /*allow_exceptions=*/false);
}
template nlohmann::json TryParseJson(std::string_view);
template nlohmann::ordered_json TryParseJson(std::string_view);

}  // namespace sextant
