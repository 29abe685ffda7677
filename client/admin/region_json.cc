// See region_json.h.
#include "client/admin/region_json.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "client/admin/member_health.h"
#include "common/base/node_address.h"
#include "common/rpc/status_wire.h"

namespace sextant::admin {
namespace {

using RegionJson = nlohmann::ordered_json;

template <typename Value>
RegionJson KnownJson(const std::optional<Value>& value) {
  return value ? RegionJson(*value) : RegionJson();
}

}  // namespace

std::optional<int> StreamingMembers(const v1::ComputeStatus& status) {
  std::optional<int> fewest;
  for (const v1::PgProgress& pg : status.pgs()) {
    std::multiset<std::string> streaming;
    for (const v1::MemberProgress& member : pg.members()) {
      if (rpc::StateOf(member) == MemberState::kStreaming) streaming.insert(member.node());
    }
    fewest = std::min(fewest.value_or(pg.members_size()), CountTowardsQuorum(pg, streaming));
  }
  return fewest;
}

RoundTripsOfNode RoundTripsFrom(const v1::ComputeStatus& status) {
  RoundTripsOfNode distances;
  for (const v1::RegionNode& node : status.other_regions()) {
    std::optional<double>& distance = distances[node.region()];
    if (!node.has_distance_ms()) continue;
    distance = std::min(distance.value_or(node.distance_ms()), node.distance_ms());
  }
  return distances;
}

nlohmann::ordered_json RoundTripsJson(const RoundTripsOfNode& distances) {
  RegionJson json = RegionJson::object();
  for (const auto& [region, distance] : distances) json[region] = KnownJson(distance);
  return json;
}

nlohmann::ordered_json RegionsJson(const RegionViews& views) {
  RegionJson json = RegionJson::array();
  for (const auto& [name, view] : views) {
    const v1::ComputeStatus& status = view.status;
    const v1::MirrorProgress& mirror = status.mirror();
    json.push_back({{"region", view.name},
                    {"writes", view.writes()},
                    {"does", DoesWhat(view)},
                    {"node", status.node()},
                    {"answers", !status.role().empty()},
                    {"address", WithoutNode(view.address)},
                    {"epoch", status.epoch()},
                    {"replaced_by", status.replaced_by()},
                    {"outdated_by", view.outdated_by},
                    {"vdl", status.vdl()},
                    {"lag_ms", mirror.has_lag_ms() ? RegionJson(mirror.lag_ms()) : RegionJson()},
                    {"trouble", mirror.trouble()},
                    {"streaming_members", KnownJson(StreamingMembers(status))},
                    {"distances", RoundTripsJson(RoundTripsFrom(status))}});
  }
  return json;
}

}  // namespace sextant::admin
