// See region_views.h.
#include "client/admin/region_views.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "client/admin/discovery.h"
#include "client/admin/status_client.h"
#include "common/base/text.h"
#include "common/rpc/region_wire.h"
#include "common/rpc/status_wire.h"

namespace sextant::admin {
namespace {

void MarkOutdated(RegionViews* views) {
  volume::NewestClaims claims;
  for (const auto& [name, view] : *views) {
    claims.Learn(VolumeId(view.status.volume()), rpc::ClaimOf(view.status));
  }
  for (auto& [name, view] : *views) {
    const VolumeId volume(view.status.volume());
    const bool is_outdated =
        view.status.epoch() != 0 && !claims.MayRead(volume, rpc::ClaimOf(view.status));
    view.outdated_by = is_outdated ? claims.Of(volume).epoch.value() : 0;
  }
}

}  // namespace

void AddToViews(const std::string& address, const v1::ComputeStatus& status, RegionViews* views) {
  RegionView& view = (*views)[status.region()];
  view.name = status.region();
  const size_t leader = FindWriter({{view.address, view.status}, {address, status}});
  if (view.address.empty() || leader == 1) {
    view.address = address;
    view.status = status;
  }
  for (const v1::RegionNode& other : status.other_regions()) {
    (*views)[other.region()].name = other.region();
  }
  MarkOutdated(views);
}

uint64_t HighestEpoch(const RegionViews& views) {
  VolumeEpoch highest;
  for (const auto& [name, view] : views) {
    highest = std::max(highest, rpc::ClaimOf(view.status).epoch);
  }
  return highest.value();
}

absl::StatusOr<RegionViews> PollRegions(std::vector<std::string> addresses) {
  RegionViews views;
  std::set<std::string> asked;
  std::map<std::string, std::string> region_at;  // by address, as other nodes name it
  absl::Status refusal;
  while (!addresses.empty()) {
    asked.insert(addresses.begin(), addresses.end());
    const auto answers = AskLeaders(addresses);
    std::set<std::string> named;
    for (size_t i = 0; i < addresses.size(); ++i) {
      const absl::StatusOr<v1::ComputeStatus>& status = answers[i].status;
      if (IsRefusal(status.status())) {
        refusal = status.status();
        const auto region = region_at.find(addresses[i]);
        if (region != region_at.end()) views[region->second].refusal = refusal;
      }
      if (!status.ok()) continue;
      AddToViews(answers[i].address, *status, &views);
      for (const v1::RegionNode& other : status->other_regions()) {
        named.insert(other.address());
        region_at[other.address()] = other.region();
      }
    }
    addresses.clear();
    std::ranges::set_difference(named, asked, std::back_inserter(addresses));
  }
  if (!views.empty()) return views;
  if (!refusal.ok()) return refusal;
  return absl::UnavailableError("no compute node answers: `sextant cluster status` tells more");
}

absl::Status FirstRefusal(const RegionViews& views) {
  for (const auto& [name, view] : views) {
    if (!view.refusal.ok()) return view.refusal;
  }
  return absl::OkStatus();
}

std::string DoesWhat(const RegionView& view) {
  if (view.status.role().empty()) return view.refusal.ok() ? view.silence : "refuses";
  if (view.writes()) return "writes";
  if (view.is_replaced()) return "is replaced";
  if (view.outdated_by != 0 && rpc::RoleOf(view.status) == RoleKind::kWriter) return "is outdated";
  const v1::MirrorProgress& mirror = view.status.mirror();
  if (mirror.stands_still()) return "stands still";
  if (mirror.has_progress_seconds()) return Text("copies ", mirror.region());
  if (!view.mirrors()) return Text(view.status.role(), ", ", view.status.phase());
  return mirror.trouble().empty() ? Text("follows ", mirror.region()) : "follows none";
}

}  // namespace sextant::admin
