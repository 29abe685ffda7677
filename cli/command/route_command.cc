// `sextant route ...`: which regions an edge's users read from. Written to the etcd that edges
// watch.
#include <iostream>
#include <nlohmann/json.hpp>

#include "absl/strings/str_join.h"
#include "cli/command/context.h"
#include "cli/command/route_options.h"
#include "cli/operations/cluster/edge_routes.h"
#include "client/routes/etcd_client.h"
#include "client/routes/everybody.h"
#include "client/routes/route_record.h"
#include "common/args/command.h"
#include "common/auth/user_registry.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "common/rpc/flag_checks.h"
#include "common/rpc/tls.h"
#include "local-cluster/regions.h"

namespace sextant::cli {
namespace {

using Json = nlohmann::ordered_json;

absl::Status DidRoute(const GlobalOptions& options, const std::string& name,
                      const std::string& did) {
  if (!options.json()) std::cerr << name << " " << did << "\n";
  return PrintResult(options, {{"name", name}, {"did", did}}, "");
}

absl::Status WriteRoute(const GlobalOptions& options, const RouteFlags& flags) {
  RETURN_IF_ERROR(PutRoute(flags));
  return DidRoute(options, flags.name, DescribeRoute(flags));
}

absl::Status WriteRegion(const GlobalOptions& options, const RouteFlags& flags) {
  RETURN_IF_ERROR(edge::EtcdClient(flags.etcd)
                      .Put(Text(edge::kRegions, flags.name), edge::ToValue(flags.values)));
  return DidRoute(options, flags.name, Text("is at ", absl::StrJoin(flags.values, ", ")));
}

absl::Status RemoveRecord(std::string_view kind, const char* what, const GlobalOptions& options,
                          const RouteFlags& flags) {
  ASSIGN_OR_RETURN(const bool was_there,
                   edge::EtcdClient(flags.etcd).Remove(Text(kind, flags.name)));
  if (!was_there) {
    return absl::NotFoundError(Text(flags.name, " has no ", what,
                                    " in etcd: `sextant route list` shows the routes and regions"));
  }
  return DidRoute(options, flags.name, Text("has no ", what, " any more"));
}

// A record that is not understood is shown as it is.
absl::Status ListRoutes(const GlobalOptions& options, const RouteFlags& flags) {
  if (!flags.edge.empty()) {
    ASSIGN_OR_RETURN(const std::string text, RoutesOfEdge(options, flags.edge));
    std::cout << text;
    return absl::OkStatus();
  }
  if (flags.etcd.members.empty()) {
    return absl::InvalidArgumentError("specify --etcd, or an --edge to query");
  }
  ASSIGN_OR_RETURN(const auto read, edge::EtcdClient(flags.etcd).Read(edge::kRecords));
  Json json = {{"routes", Json::object()}, {"regions", Json::object()}};
  std::string lines;
  for (const auto& [key, value] : read.entries) {
    const bool is_route = key.starts_with(edge::kRoutes);
    if (!is_route && !key.starts_with(edge::kRegions)) continue;
    const std::string name = key.substr((is_route ? edge::kRoutes : edge::kRegions).size());
    const Json parsed = TryParseJson<Json>(value);
    // The names are unique, and operator[] would search all earlier ones.
    json[is_route ? "routes" : "regions"].get_ref<Json::object_t&>().emplace_back(
        name, parsed.is_discarded() ? Json(value) : parsed);
    lines += Text(is_route ? "route   " : "region  ", name,
                  std::string(name.size() < 20 ? 20 - name.size() : 1, ' '));
    if (is_route) {
      const absl::StatusOr<edge::RouteRecord> route = edge::ParseRoute(value);
      lines += route.ok() ? absl::StrJoin(route->regions, ", ") : value;
      if (route.ok() && route->expires.has_value()) {
        lines +=
            absl::FormatTime("  until %Y-%m-%d %H:%M UTC", *route->expires, absl::UTCTimeZone());
      }
    } else {
      const absl::StatusOr<std::vector<std::string>> addresses = edge::ParseRegion(value);
      lines += addresses.ok() ? absl::StrJoin(*addresses, ", ") : value;
    }
    lines += "\n";
  }
  if (!options.json() && lines.empty()) std::cerr << "there are no routes\n";
  return PrintResult(options, json, lines);
}

std::string CheckRouteUser(const std::string& text) {
  if (text == edge::kEverybody) return text;
  const absl::StatusOr<std::string> user = auth::CheckUserName(text);
  if (!user.ok()) args::Reject(std::string(View(user.status().message())));
  return *user;
}

std::string CheckRegion(const std::string& text) {
  const absl::Status name = CheckRegionName(text);
  if (!name.ok()) args::Reject(std::string(View(name.message())));
  return text;
}

using RouteVerb = std::function<absl::Status(const GlobalOptions&, const RouteFlags&)>;

args::Command* AddRouteVerb(args::Command* noun, Cli* cli, RouteFlags* flags, const char* name,
                            const char* help, const RouteVerb& run) {
  const auto work = [run](const GlobalOptions& options, const RouteFlags& given) {
    RETURN_IF_ERROR(
        rpc::UseTls({.cert = options.tls_cert, .key = options.tls_cert, .ca = options.tls_ca}));
    return run(options, given);
  };
  args::Command* const verb = AddVerb(noun, cli, name, help, Target::kNone, work, flags);
  AddOutputOption(verb, &cli->options);
  AddAccessOptions(verb, &cli->options);
  AddEtcdOption(verb, flags)->required();
  return verb;
}

}  // namespace

void AddRouteCommands(args::Command* app, Cli* cli) {
  static RouteFlags flags;  // lives as long as the callbacks that read it
  args::Command* const noun =
      AddNoun(app, "route", "Manages the regions that users read from, for edges that use etcd.");
  const auto add = [&](const char* name, const char* help, const RouteVerb& run) {
    return AddRouteVerb(noun, cli, &flags, name, help, run);
  };
  const auto take_user = [](const std::string& text) { flags.name = CheckRouteUser(text); };
  const auto take_region = [](const std::string& text) { flags.name = CheckRegion(text); };
  constexpr char kUser[] = "User of the database; '*' means all users without their own route.";

  args::Command* const set =
      add("set", "Gives a user a route. Their next statement follows it, on open connections too.",
          WriteRoute);
  set->add_option_function<std::string>("user", take_user, kUser)->required();
  AddRegionsOfRoute(set, &flags)->required();

  args::Command* const remove = add("remove", "Removes a user's route.",
                                    std::bind_front(RemoveRecord, edge::kRoutes, "route"));
  remove->add_option_function<std::string>("user", take_user, kUser)->required();

  args::Command* const list = add("list", "Shows routes and regions.", ListRoutes);
  list->get_option("--etcd")->required(false);
  list->add_option(
          "--edge", flags.edge,
          "Shows the routes as this edge applies them: the regions in its current order of "
          "preference, with their round-trip times. Use the edge's --metrics-listen address.")
      ->type_name("HOST:PORT")
      ->check(rpc::kAddress);

  args::Command* const set_region =
      add("set-region", "Tells all edges where a region's compute nodes are.", WriteRegion);
  set_region->add_option_function<std::string>("name", take_region, "Name of the region.")
      ->required();
  set_region->add_option("node", flags.values, "Its compute nodes, HOST:PORT.")
      ->required()
      ->check(rpc::kAddress);

  args::Command* const remove_region = add(
      "remove-region", "Removes a region from all edges, except those that name it in --region.",
      std::bind_front(RemoveRecord, edge::kRegions, "address"));
  remove_region->add_option_function<std::string>("name", take_region, "Name of the region.")
      ->required();
}

}  // namespace sextant::cli
