// A route as commands take it, `route set` and `user add --global`: its flags, and how it is
// written to the etcd that edges watch.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "client/routes/etcd_options.h"

namespace sextant::cli {

struct RouteFlags {
  edge::EtcdOptions etcd;
  std::string name;                 // of a user or a region
  std::vector<std::string> values;  // regions, or addresses
  int days = 0;
  std::string edge;
};

CLI::Option* AddEtcdOption(CLI::App* verb, RouteFlags* flags);
// The regions, which come after the user, and --days.
CLI::Option* AddRegionsOfRoute(CLI::App* verb, RouteFlags* flags);

absl::Status PutRoute(const RouteFlags& flags);
// "reads from ap, eu".
std::string DescribeRoute(const RouteFlags& flags);

}  // namespace sextant::cli
