// See edge_routes.h.
#include "cli/operations/cluster/edge_routes.h"

#include "common/process/libcurl.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/json/json_text.h"

namespace sextant::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr absl::Duration kEdgeStatusTimeout = absl::Seconds(3);

// In the edge's order; who takes no queries now comes last, as those are passed over.
Json InOrder(const Json& names, const Json& regions) {
  std::vector<Json> order;
  for (const Json& name : names) {
    Json region = {{"region", name}, {"latency_ms", nullptr}, {"serves", false}, {"writes", false}};
    const auto known = regions.find(name.get<std::string>());
    if (known != regions.end()) {
      for (const char* field : {"latency_ms", "serves", "writes"}) region[field] = (*known)[field];
    }
    order.push_back(std::move(region));
  }
  std::stable_partition(order.begin(), order.end(),
                        [](const Json& region) { return region["serves"] == true; });
  return order;
}

std::string Describe(const Json& region) {
  const std::string name = region["region"];
  if (region["latency_ms"].is_null()) return Text(name, " (does not answer)");
  return Text(name, " (", absl::StrFormat("%.1f ms", region["latency_ms"].get<double>()),
              region["writes"] == true ? ", writes" : "",
              region["serves"] == true ? ")" : ", takes no reads)");
}

}  // namespace

absl::StatusOr<Json> StatusOfEdge(const std::string& edge) {
  std::string body;
  ASSIGN_OR_RETURN(const CurlHandle handle, NewNodeRequest(kEdgeStatusTimeout, &body));
  curl_easy_setopt(handle.get(), CURLOPT_URL, Text("http://", edge, "/status").c_str());
  const CURLcode code = curl_easy_perform(handle.get());
  if (code != CURLE_OK) {
    return absl::UnavailableError(Text("no edge answers at ", edge, ": ", curl_easy_strerror(code),
                                       ". Use the edge's --metrics-listen address"));
  }
  // The edge sorts its keys, and the ordered parser takes quadratic time for many routes.
  const nlohmann::json status = TryParseJson(body);
  if (status.is_object() && status.contains("routes") && status.contains("regions")) {
    return Json(status);
  }
  return absl::InvalidArgumentError(
      Text("the server at ", edge, " is not an edge: use an edge's --metrics-listen address"));
}

absl::StatusOr<std::string> RoutesOfEdge(const GlobalOptions& options, const std::string& edge) {
  ASSIGN_OR_RETURN(const Json status, StatusOfEdge(edge));
  Json::object_t routes;
  std::string lines;
  for (const auto& [user, route] : status["routes"].items()) {
    Json& shown = routes.emplace_back(user, route).second;  // operator[] would search all others
    Json& regions = shown["regions"] = InOrder(route["regions"], status["regions"]);
    std::vector<std::string> described;
    for (const Json& region : regions) described.push_back(Describe(region));
    lines += absl::StrFormat("route   %-19s %s", user, absl::StrJoin(described, ", "));
    if (const int64_t left = route.value("expires_in_s", int64_t{1}); left <= 0) {
      lines += "  expired";
    }
    lines += "\n";
  }
  if (!options.json()) return lines;
  return JsonText(Json({{"edge", status["node"]}, {"routes", routes}}), 2) + "\n";
}

}  // namespace sextant::cli
