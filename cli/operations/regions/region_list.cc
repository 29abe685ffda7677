// See region_list.h.
#include "cli/operations/regions/region_list.h"

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_format.h"
#include "client/admin/region_json.h"
#include "client/admin/status_client.h"
#include "common/base/node_address.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "common/quorum/quorum.h"
#include "common/rpc/status_wire.h"
#include "local-cluster/regions.h"

namespace sextant::cli {
namespace {

constexpr char kLine[] = "%-12s %-16s %-10s %6s %12s %10s %10s  %-9s  %s\n";

std::string Millis(const std::optional<double>& ms) {
  return ms ? absl::StrFormat("%.1f ms", *ms) : "-";
}

// A node that is silent or has no open volume reports no epoch and no VDL.
std::string NumberIfKnown(const v1::ComputeStatus& status, uint64_t number) {
  return status.epoch() == 0 ? "-" : Text(number);
}

std::string AdviceFor(const admin::RegionView& region, const GlobalOptions& options) {
  if (region.is_replaced()) {
    return Text("  run: sextant region rejoin ", region.name,
                options.has_given_endpoints() ? Text(" --endpoints ", WithoutNode(region.address))
                                              : Text(" --dir ", options.dir),
                " --export FILE.db\n");
  }
  if (region.outdated_by == 0 || rpc::RoleOf(region.status) != RoleKind::kWriter) return "";
  return Text("  it has not heard of the promotion with epoch ", region.outdated_by,
              " and still accepts commits, which will be lost: stop it\n");
}

// The folder knows all that there are. Who does not run is not asked: whoever answers at its
// addresses is not of this folder.
absl::StatusOr<admin::RegionViews> RegionsIn(const std::vector<Region>& regions) {
  RETURN_IF_ERROR(SpeakTo(regions.front().dir, regions.front().state));
  admin::RegionViews views;
  std::vector<std::string> addresses;
  for (const Region& region : regions) {
    admin::RegionView& view = views[region.name];
    view.name = region.name;
    if (region.state.is_stopped()) {
      view.silence = "is stopped";
      continue;
    }
    std::ranges::move(region.state.ComputeAddresses(), std::back_inserter(addresses));
  }
  const auto answers = admin::AskComputeNodes(addresses);
  for (size_t i = 0; i < addresses.size(); ++i) {
    if (answers[i].ok()) admin::AddToViews(addresses[i], *answers[i], &views);
  }
  return views;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> AddressesInRegions(const GlobalOptions& options) {
  if (!options.endpoints.empty()) return options.endpoints;
  ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(options.dir));
  if (regions.empty()) return ComputeEndpoints(options);
  RETURN_IF_ERROR(SpeakTo(regions.front().dir, regions.front().state));
  std::vector<std::string> addresses;
  for (const Region& region : regions) {
    std::ranges::move(region.state.ComputeAddresses(), std::back_inserter(addresses));
  }
  return addresses;
}

absl::StatusOr<admin::RegionViews> RegionsOf(const GlobalOptions& options) {
  if (options.endpoints.empty()) {
    ASSIGN_OR_RETURN(const std::vector<Region> regions, LoadRegions(options.dir));
    if (!regions.empty()) return RegionsIn(regions);
  }
  ASSIGN_OR_RETURN(std::vector<std::string> addresses, AddressesInRegions(options));
  return admin::PollRegions(std::move(addresses));
}

std::string TextOf(const admin::RegionViews& regions, const GlobalOptions& options,
                   bool is_one_of_many) {
  if (options.json()) {
    const nlohmann::ordered_json json = {{"regions", admin::RegionsJson(regions)}};
    return JsonText(json, is_one_of_many ? -1 : 2) + "\n";
  }
  const auto writer =
      std::ranges::find_if(regions, [](const auto& region) { return region.second.writes(); });
  std::string text = absl::StrFormat(kLine, "region", "does", "node", "epoch", "vdl", "lag",
                                     "distance", "streaming", "address");
  for (const auto& [name, region] : regions) {
    const v1::ComputeStatus& status = region.status;
    const v1::MirrorProgress& mirror = status.mirror();
    std::optional<double> lag, distance;
    if (mirror.has_lag_ms()) lag = mirror.lag_ms();
    if (writer != regions.end()) distance = admin::RoundTripsFrom(status)[writer->first];
    const std::optional<int> streaming = admin::StreamingMembers(status);
    text += absl::StrFormat(
        kLine, name.empty() ? "-" : Printable(name), Printable(admin::DoesWhat(region)),
        Printable(status.node()), NumberIfKnown(status, status.epoch()),
        NumberIfKnown(status, status.vdl()), Millis(lag), Millis(distance),
        streaming ? Text(*streaming, " of ", quorum::kMembers) : "-", WithoutNode(region.address));
    if (!mirror.trouble().empty()) text += Text("  ", Printable(mirror.trouble()), "\n");
    text += AdviceFor(region, options);
  }
  return text;
}

}  // namespace sextant::cli
