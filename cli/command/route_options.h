// A route as commands take it, `route set` and `user add --global`: its flags, and how it is
// written to the etcd that edges watch.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/routes/etcd_options.h"
#include "common/args/command.h"

namespace sextant::cli {

struct RouteFlags {
  edge::EtcdOptions etcd;
  std::string name;                 // of a user or a region
  std::vector<std::string> values;  // regions, or addresses
  int days = 0;
  std::string edge;
};

args::Option* AddEtcdOption(args::Command* verb, RouteFlags* flags);
// The regions, which come after the user, and --days.
args::Option* AddRegionsOfRoute(args::Command* verb, RouteFlags* flags);

absl::Status PutRoute(const RouteFlags& flags);
// "reads from ap, eu".
std::string DescribeRoute(const RouteFlags& flags);

}  // namespace sextant::cli
