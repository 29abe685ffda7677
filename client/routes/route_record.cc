// See route_record.h.
#include "client/routes/route_record.h"

#include <nlohmann/json.hpp>

#include "absl/strings/numbers.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/json/json_text.h"

namespace sextant::edge {
namespace {

using Json = nlohmann::json;

absl::StatusOr<Json> ParseObject(std::string_view value) {
  Json json = TryParseJson(value);
  if (json.is_object()) return json;
  return absl::InvalidArgumentError("it is not a JSON object");
}

absl::StatusOr<std::vector<std::string>> TextsOf(const Json& json, const char* name) {
  const auto found = json.find(name);
  std::vector<std::string> texts;
  if (found != json.end() && found->is_array()) {
    for (const Json& text : *found) {
      if (text.is_string()) texts.push_back(text.get<std::string>());
    }
    if (texts.size() == found->size() && !texts.empty()) return texts;
  }
  return absl::InvalidArgumentError(Text("it has no list of strings named ", name));
}

}  // namespace

std::string ToValue(const RouteRecord& record) {
  Json json = {{"regions", record.regions}};
  if (record.expires.has_value()) {
    json["expires"] = UtcText(*record.expires);
  }
  return JsonText(json);
}

absl::StatusOr<RouteRecord> ParseRoute(std::string_view value) {
  ASSIGN_OR_RETURN(const Json json, ParseObject(value));
  RouteRecord record;
  ASSIGN_OR_RETURN(record.regions, TextsOf(json, "regions"));
  const auto expires = json.find("expires");
  if (expires == json.end()) return record;
  absl::Time time;
  std::string why;
  if (expires->is_string() &&
      absl::ParseTime(absl::RFC3339_full, expires->get<std::string>(), &time, &why)) {
    record.expires = time;
    return record;
  }
  return absl::InvalidArgumentError("its expiry is not a time such as 2026-12-31T00:00:00Z");
}

std::string ToValue(const std::vector<std::string>& addresses) {
  return JsonText(Json{{"nodes", addresses}});
}

absl::StatusOr<std::vector<std::string>> ParseRegion(std::string_view value) {
  ASSIGN_OR_RETURN(const Json json, ParseObject(value));
  return TextsOf(json, "nodes");
}

std::string KeyOf(const ClaimRecord& record) {
  return Text(kClaims, FormatVolumeId(record.volume), "/", record.claim.epoch);
}

std::string ToValue(const ClaimRecord& record) {
  return JsonText(Json{{"volume", FormatVolumeId(record.volume)},
                       {"epoch", record.claim.epoch.value()},
                       {"writer", record.claim.writer}});
}

absl::StatusOr<ClaimRecord> ParseClaim(std::string_view value) {
  ASSIGN_OR_RETURN(Json json, ParseObject(value));
  uint64_t volume = 0;
  if (!json["volume"].is_string() || !json["epoch"].is_number_unsigned() ||
      !json["writer"].is_string() ||
      !absl::SimpleHexAtoi(json["volume"].get<std::string>(), &volume)) {
    return absl::InvalidArgumentError("it needs a volume, an epoch and a writer");
  }
  return ClaimRecord{
      VolumeId(volume),
      {VolumeEpoch(json["epoch"].get<uint64_t>()), json["writer"].get<std::string>()}};
}

}  // namespace sextant::edge
