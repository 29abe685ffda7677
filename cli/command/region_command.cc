// `sextant region ...`: which region writes, how far the others are, and which is to write next.
#include <iostream>
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "cli/command/context.h"
#include "cli/operations/regions/region_list.h"
#include "cli/operations/regions/region_promotion.h"
#include "cli/operations/regions/region_relay.h"
#include "client/admin/compute_client.h"
#include "client/admin/status_client.h"
#include "common/base/format.h"
#include "common/base/node_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"

namespace sextant::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr uint64_t kHighestEpochToExceed = 4'000'000'000;  // epochs have 32 bits

absl::Status ShowRegions(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const admin::RegionViews regions, RegionsOf(options));
  std::cout << TextOf(regions, options);
  return admin::FirstRefusal(regions);
}

absl::Status PromoteAndTell(const GlobalOptions& options, const RegionFlagsOfPromote& flags) {
  const absl::Time begin = absl::Now();
  ASSIGN_OR_RETURN(const admin::RegionView promoted, MakeRegionPrimary(options, flags));
  const double ms = absl::ToDoubleMilliseconds(absl::Now() - begin);
  Json vdl = promoted.status.vdl();
  if (promoted.is_replaced()) {  // it showed none before
    const auto now = admin::AskComputeNodes({promoted.address}, admin::kControlTimeout)[0];
    vdl = now.ok() ? Json(now->vdl()) : Json(nullptr);
  }
  if (options.json()) {
    PrintJson(Json({{"region", promoted.name},
                    {"address", WithoutNode(promoted.address)},
                    {"forced", flags.force},
                    {"vdl", vdl},
                    {"ms", ms}}));
    return absl::OkStatus();
  }
  std::cout << "region " << promoted.name << " writes, at " << WithoutNode(promoted.address)
            << absl::StrFormat(", after %.0f ms", ms) << "\n";
  if (promoted.is_replaced()) {
    std::cout << "it has its own commits; those of the region that replaced it are not in it\n";
  } else if (flags.force) {
    std::cout << "it has every commit up to lsn " << promoted.status.vdl()
              << "; later commits that were acknowledged elsewhere are missing\n";
  }
  return absl::OkStatus();
}

void AddRelayVerb(args::Command* noun, Cli* cli) {
  static std::vector<std::string> links;
  static absl::Duration latency, jitter;
  const auto run = [](const GlobalOptions& options) {  // `cluster up --latency` gives --dir
    return links.empty() ? RunRelay(options.dir) : RunRelay(links, latency, jitter);
  };
  args::Command* const relay = AddVerb(
      noun, cli, "relay", "Forwards traffic to a region with a delay, to simulate network latency.",
      Target::kClusterInDir, run);
  relay
      ->add_option("--link", links,
                   "Address to listen on and address to forward to; may be repeated. Default: the "
                   "links of the regions in --dir.")
      ->type_name("IP:PORT=IP:PORT");
  const auto add_time = [relay](const char* flag, absl::Duration* time, const char* help) {
    const auto take = [flag, time](const std::string& text) {
      *time = ParseDuration(text).value_or(absl::InfiniteDuration());
      if (*time < absl::Nanoseconds(INT64_MAX)) return;  // The relay counts in nanoseconds.
      args::Reject(flag, text + " is not a duration such as 80ms");
    };
    relay->add_option_function<std::string>(flag, take, help)->type_name("TIME");
  };
  add_time("--latency", &latency, "Round-trip time that a link adds.");
  add_time("--jitter", &jitter, "Longest random time that a link adds to a round trip.");
}

}  // namespace

void AddRegionCommands(args::Command* app, Cli* cli) {
  args::Command* noun = AddNoun(
      app, "region", "Shows the regions of a database, and changes which one is the primary.");
  static RegionFlagsOfPromote flags;  // lives as long as the callback that reads it
  AddVerb(noun, cli, "list", "Shows each region's role and log position.", Target::kCluster,
          ShowRegions);

  AddRelayVerb(noun, cli);
  AddRejoinVerb(noun, cli);

  args::Command* const promote = AddVerb(
      noun, cli, "promote",
      "Makes another region the primary: the current one hands over, and no commit is lost.",
      Target::kCluster, PromoteAndTell, &flags);
  promote->add_option("region", flags.region, "The region to promote.")->required();
  args::Option* const force =
      promote->add_flag("--force", flags.force,
                        "Promotes the region without a handover, when the primary is lost. "
                        "Acknowledged commits that have not reached this region are lost.");
  promote
      ->add_option("--above-epoch", flags.above_epoch,
                   "Claims a higher epoch than this one, which clients or edges have seen in a "
                   "region that is lost.")
      ->check(args::Range(uint64_t{1}, kHighestEpochToExceed))
      ->needs(force);
  rpc::AddNumber(promote, "--timeout-ms", &flags.timeout_ms, "Time limit.", rpc::kAboveZero);
}

}  // namespace sextant::cli
