// See config_file.h.
#include "common/rpc/config_file.h"

#include <yaml-cpp/yaml.h>

#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::rpc {
namespace {

constexpr int kMaxKeyDepth = 8;  // an alias can make a map contain itself

struct FlatConfig {
  std::vector<ConfigEntry> entries;
  std::map<std::string, int> lines;  // by EnvironmentName, which is the same for a-b and a_b
};

absl::Status Flatten(const YAML::Node& map, const std::string& prefix, int depth,
                     FlatConfig* config) {
  for (const auto& pair : map) {
    ConfigEntry entry{.key = prefix + pair.first.as<std::string>(),
                      .line = pair.first.Mark().line + 1};
    const auto [first, is_new] = config->lines.emplace(EnvironmentName(entry.key), entry.line);
    if (!is_new) {
      return absl::InvalidArgumentError(Text("key \"", entry.key, "\" is set twice, in line ",
                                             first->second, " and in line ", entry.line,
                                             "; remove one"));
    }
    if (depth > kMaxKeyDepth) {
      return absl::InvalidArgumentError(
          Text("the key in line ", entry.line, " is nested more than ", kMaxKeyDepth, " deep"));
    }
    const YAML::Node& value = pair.second;
    if (value.IsMap()) {
      RETURN_IF_ERROR(Flatten(value, entry.key + "-", depth + 1, config));
      continue;
    }
    if (value.IsScalar()) entry.values.push_back(value.Scalar());
    for (const auto& element : value) entry.values.push_back(element.as<std::string>());
    config->entries.push_back(std::move(entry));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<ConfigEntry>> ParseConfig(std::string text) {
  // YAML allows CR alone as a line end, but yaml-cpp does not know it. NUL bytes mean UTF-16.
  if (text.find('\0') == std::string::npos) {
    text = absl::StrReplaceAll(text, {{"\r\n", "\n"}, {"\r", "\n"}});
  }
  FlatConfig config;
  try {
    for (const YAML::Node& document : YAML::LoadAll(text)) {
      if (document.IsNull()) continue;
      if (!document.IsMap()) return absl::InvalidArgumentError("expected \"key: value\" lines");
      if (!config.lines.empty()) {
        return absl::InvalidArgumentError(Text("a second YAML document begins in line ",
                                               document.Mark().line + 1,
                                               "; remove the \"---\" before it"));
      }
      RETURN_IF_ERROR(Flatten(document, "", 1, &config));
    }
  } catch (const YAML::Exception& error) {
    return absl::InvalidArgumentError(Text("not valid YAML: ", error.what()));
  }
  return std::move(config.entries);
}

std::string EnvironmentName(const std::string& key) {
  return "SEXTANT_" + absl::AsciiStrToUpper(absl::StrReplaceAll(key, {{"-", "_"}}));
}

}  // namespace sextant::rpc
