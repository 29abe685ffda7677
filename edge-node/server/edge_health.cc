// See edge_health.h.
#include "edge-node/server/edge_health.h"

#include <utility>

#include "common/base/status.h"

namespace sextant::edge {
namespace {

// A node that reports its status may still serve no SQL, so a recent query must have succeeded too.
absl::Status CheckReaches(Regions* regions, const EdgeLogins* logins, bool needs_writer) {
  const Decision decision = regions->Choose({.is_for_edge = true, .needs_writer = needs_writer});
  if (decision.kind != Decision::kGo) return regions->Explain(decision.why);
  return logins->CheckReadLately();
}

}  // namespace

frontend::HealthChecks MakeHealthChecks(Regions* regions, const EdgeLogins* logins,
                                        std::function<absl::Status()> routes_known) {
  const auto check_logins = [logins, routes_known = std::move(routes_known)]() -> absl::Status {
    RETURN_IF_ERROR(logins->CheckKnown());
    return routes_known();
  };
  return {.logins = check_logins,
          .writer = [=] { return CheckReaches(regions, logins, /*needs_writer=*/true); },
          .reader = [=] { return CheckReaches(regions, logins, /*needs_writer=*/false); }};
}

absl::Status CheckServesReads(const frontend::HealthChecks& checks) {
  RETURN_IF_ERROR(checks.reader());
  return checks.logins();
}

}  // namespace sextant::edge
