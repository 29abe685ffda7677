// See region_views.h.
#include "cluster/region_views.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>

#include "cluster/status_client.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

// How much a node's word counts for its region.
auto WeightOf(const v1::ComputeStatus& status) {
  const bool leads = status.role() == "writer" || status.role() == "mirror";
  return std::tuple(leads && status.phase() == "open", leads, status.epoch());
}

}  // namespace

void AddToViews(const std::string& address, const v1::ComputeStatus& status, RegionViews* views) {
  RegionView& view = (*views)[status.region()];
  view.name = status.region();
  if (view.address.empty() || WeightOf(status) > WeightOf(view.status)) {
    view.address = address;
    view.status = status;
  }
  for (const v1::RegionNode& other : status.other_regions()) {
    (*views)[other.region()].name = other.region();
  }
}

absl::StatusOr<RegionViews> LookAtRegions(std::vector<std::string> addresses) {
  RegionViews views;
  std::set<std::string> asked;
  while (!addresses.empty()) {
    asked.insert(addresses.begin(), addresses.end());
    const auto answers = AskComputeNodes(addresses);
    std::set<std::string> named;
    for (size_t i = 0; i < addresses.size(); ++i) {
      if (!answers[i].ok()) continue;
      AddToViews(addresses[i], *answers[i], &views);
      for (const v1::RegionNode& other : answers[i]->other_regions()) named.insert(other.address());
    }
    addresses.clear();
    std::ranges::set_difference(named, asked, std::back_inserter(addresses));
  }
  if (!views.empty()) return views;
  return absl::UnavailableError("no compute node answers: `sextant cluster status` tells more");
}

std::string DoesWhat(const RegionView& view) {
  if (view.status.role().empty()) return view.silence;
  if (view.writes()) return "writes";
  if (!view.mirrors()) return Text(view.status.role(), ", ", view.status.phase());
  const v1::MirrorProgress& mirror = view.status.mirror();
  if (mirror.stands_still()) return "stands still";
  return mirror.trouble().empty() ? Text("follows ", mirror.region()) : "follows none";
}

}  // namespace sextant::cli
