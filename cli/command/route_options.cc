// See route_options.h.
#include "cli/command/route_options.h"

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "client/routes/etcd_client.h"
#include "client/routes/route_record.h"
#include "common/base/text.h"

namespace sextant::cli {

args::Option* AddEtcdOption(args::Command* verb, RouteFlags* flags) {
  return edge::AddEtcdFlags(verb, &flags->etcd, "Members of the etcd that the edges watch.");
}

args::Option* AddRegionsOfRoute(args::Command* verb, RouteFlags* flags) {
  verb->add_option("--days", flags->days,
                   "Number of days that the route is valid. 0: until it is removed.")
      ->check(args::Range(0, 36500));
  return verb->add_option("region", flags->values, "Regions, the nearest first.");
}

absl::Status PutRoute(const RouteFlags& flags) {
  edge::RouteRecord record{.regions = flags.values, .expires = {}};
  if (flags.days > 0) record.expires = absl::Now() + absl::Hours(24) * flags.days;
  return edge::EtcdClient(flags.etcd).Put(Text(edge::kRoutes, flags.name), edge::ToValue(record));
}

std::string DescribeRoute(const RouteFlags& flags) {
  return Text("reads from ", absl::StrJoin(flags.values, ", "));
}

}  // namespace sextant::cli
