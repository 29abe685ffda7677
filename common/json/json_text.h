// JSON as text. What is no UTF-8 in it, as the name of a file may be, becomes U+FFFD.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

namespace sextant {

constexpr int kOneLine = -1;
std::string JsonText(const nlohmann::json& json, int indent = kOneLine);
std::string JsonText(const nlohmann::ordered_json& json, int indent = kOneLine);

// Json::parse for nlohmann::json and nlohmann::ordered_json, compiled once. Throws as that does.
template <typename Json = nlohmann::json>
Json ParseJson(std::string_view text);
// The same, but what is no JSON gives a value that `is_discarded()`.
template <typename Json = nlohmann::json>
Json TryParseJson(std::string_view text);

}  // namespace sextant
