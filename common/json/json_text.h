// JSON as text. What is no UTF-8 in it, as the name of a file may be, becomes U+FFFD.
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

namespace sextant {

constexpr int kOneLine = -1;
std::string JsonText(const nlohmann::json& json, int indent = kOneLine);
std::string JsonText(const nlohmann::ordered_json& json, int indent = kOneLine);

// No JSON is read that nests deeper, because copying, comparing and printing it are recursive.
inline constexpr size_t kMaxJsonDepth = 256;

// Upper bounds for what a parser would build of a text, found without allocating.
struct JsonShape {
  size_t depth = 0;
  size_t nodes = 1;  // values and keys
};
JsonShape MeasureJson(std::string_view text);
// The message for a text that exceeds kMaxJsonDepth.
std::string JsonTooDeep();

// Json::parse for nlohmann::json and nlohmann::ordered_json, compiled once. Throws as that does,
// and a parse_error beyond kMaxJsonDepth.
template <typename Json = nlohmann::json>
Json ParseJson(std::string_view text);
// The same, but what is no JSON gives a value that `is_discarded()`.
template <typename Json = nlohmann::json>
Json TryParseJson(std::string_view text);

}  // namespace sextant
