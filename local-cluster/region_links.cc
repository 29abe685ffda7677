// See region_links.h.
#include "local-cluster/region_links.h"

#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

// Listens at *link if an earlier relay did, because running nodes were started with that address. A
// new link takes a port of the target's own loopback address, which no other program uses.
absl::Status OpenLink(const Region& from, const std::string& to, const std::string& target,
                      fault::Relay* relay, std::string* link) {
  if (!link->empty()) {
    const absl::Status reopened = relay->AddLink(from.name, to, target, *link).status();
    if (reopened.ok()) return reopened;
    if (!from.state.is_stopped()) {
      return absl::FailedPreconditionError(Text("cannot listen at ", *link, ", where region ",
                                                from.name, " expects the relay (",
                                                reopened.message(), "): stop that region first"));
    }
  }
  ASSIGN_OR_RETURN(const int port, relay->AddLink(from.name, to, target, WithPort(target, 0)));
  *link = WithPort(target, port);
  return absl::OkStatus();
}

}  // namespace

std::string EndOfLink(const std::string& region, const std::string& node) {
  return Text(region, "/", node);
}

absl::Status LinkRegions(const std::vector<Region>& regions, fault::Relay* relay,
                         Latencies* latencies) {
  for (const Region& from : regions) {
    for (const Region& to : regions) {
      const absl::Duration one_way = latencies->Between(from.name, to.name) / 2;
      for (const NodeState& node : to.state.nodes) {
        const std::string link_name = LinkName(from.name, to.name, node.name);
        if (one_way == absl::ZeroDuration() && !latencies->links.contains(link_name)) continue;
        const std::string name = EndOfLink(to.name, node.name);
        std::string& link = latencies->links[link_name];
        RETURN_IF_ERROR(OpenLink(from, name, node.listen, relay, &link));
        const fault::Direction way{.delay = one_way, .jitter = latencies->jitter / 2};
        RETURN_IF_ERROR(relay->Set(from.name, name, {.there = way, .back = way}));
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace sextant::cli
