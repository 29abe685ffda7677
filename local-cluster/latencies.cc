// See latencies.h.
#include "local-cluster/latencies.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/format.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/json/json_text.h"
#include "local-cluster/home.h"

namespace sextant::cli {
namespace {

using Json = nlohmann::ordered_json;

std::string PathOf(const std::string& dir) { return dir + "/distances.json"; }

std::pair<std::string, std::string> InOrder(const std::string& a, const std::string& b) {
  return std::minmax(a, b);
}

}  // namespace

absl::Duration Latencies::Between(const std::string& a, const std::string& b) const {
  const auto found = round_trips.find(InOrder(a, b));
  return found == round_trips.end() ? absl::ZeroDuration() : found->second;
}

std::string Latencies::Route(const std::string& from, const std::string& to,
                             const std::string& node, const std::string& address) const {
  const auto link = links.find(LinkName(from, to, node));
  return link == links.end() ? address : link->second;
}

std::string LinkName(const std::string& from, const std::string& to, const std::string& node) {
  return Text(from, " to ", to, "/", node);
}

absl::Status AddLatency(const std::string& text, const std::vector<std::string>& regions,
                        Latencies* latencies) {
  const size_t equals = text.find('=');
  const std::optional<absl::Duration> time = ParseDuration(text.substr(equals + 1));
  if (equals != std::string::npos && time.has_value() && *time <= absl::Seconds(10)) {
    const std::string pair = text.substr(0, equals);
    for (const std::string& a : regions) {
      for (const std::string& b : regions) {
        if (a == b || pair != Text(a, "-", b)) continue;
        latencies->round_trips[InOrder(a, b)] = *time;
        return absl::OkStatus();
      }
    }
  }
  return absl::InvalidArgumentError(
      Text("--latency ", text,
           ": expected two regions and a round-trip time, up to 10 s, for example eu-us=80ms"));
}

absl::StatusOr<Latencies> LoadLatencies(const std::string& dir) {
  Latencies latencies;
  const absl::StatusOr<std::string> text = file::Read(PathOf(dir));
  if (!text.ok()) return latencies;
  try {
    const Json json = ParseJson<Json>(*text);
    for (const Json& pair : json.at("round_trips")) {
      latencies.round_trips[{pair.at("from"), pair.at("to")}] =
          absl::Microseconds(pair.at("us").get<int64_t>());
    }
    latencies.jitter = absl::Microseconds(json.value("jitter_us", int64_t{0}));
    // A copy of the folder must not use the original's relay, which leads to the original's nodes.
    const std::string folder = HomeOf(dir).folder;
    if (json.value("folder", folder) != folder) return latencies;
    latencies.relay = {json.at("pid").get<pid_t>(), json.at("start_time").get<uint64_t>()};
    latencies.links = json.at("links").get<std::map<std::string, std::string>>();
    return latencies;
  } catch (const nlohmann::json::exception&) {
    return absl::InvalidArgumentError(
        Text(PathOf(dir), " is damaged: delete it, and set the latencies again with --latency"));
  }
}

absl::Status SaveLatencies(const std::string& dir, const Latencies& latencies) {
  Json pairs = Json::array();
  for (const auto& [pair, time] : latencies.round_trips) {
    pairs.push_back(
        {{"from", pair.first}, {"to", pair.second}, {"us", absl::ToInt64Microseconds(time)}});
  }
  const Json json = {{"round_trips", std::move(pairs)},
                     {"jitter_us", absl::ToInt64Microseconds(latencies.jitter)},
                     {"folder", HomeOf(dir).folder},
                     {"pid", latencies.relay.pid},
                     {"start_time", latencies.relay.start_time},
                     {"links", latencies.links}};
  return file::WriteAtomically(PathOf(dir), JsonText(json, 2) + "\n", file::kPublic);
}

}  // namespace sextant::cli
