// `sextant region rejoin`: makes a replaced region follow the primary region again.
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "cli/command/context.h"
#include "cli/operations/cluster/remote.h"
#include "cli/operations/regions/region_rejoin.h"
#include "common/base/status.h"
#include "common/rpc/flag_checks.h"

namespace sextant::cli {
namespace {

absl::Status RejoinAndTell(GlobalOptions options, const RejoinFlags& flags) {
  RETURN_IF_ERROR(FindRemoteCluster(&options));
  ASSIGN_OR_RETURN(const Rejoined done, RejoinRegion(*ClusterOf(options), flags));
  if (options.json()) {
    PrintJson({{"region", flags.region},
               {"follows", done.primary},
               {"emptied", done.has_emptied},
               {"exported", done.has_exported ? nlohmann::ordered_json(flags.file) : nullptr}});
    return absl::OkStatus();
  }
  std::cout << "region " << flags.region << " follows " << done.primary << "\n";
  if (done.has_exported) {
    std::cout << "its former database is in " << flags.file << "\n";
  } else if (!flags.file.empty() && done.has_emptied) {
    std::cout << "an earlier run had begun to empty it, so this one exported nothing\n";
  } else if (!flags.file.empty()) {
    std::cout << "this run had no data to discard, and exported nothing\n";
  }
  return absl::OkStatus();
}

}  // namespace

void AddRejoinVerb(args::Command* noun, Cli* cli) {
  const auto flags = std::make_shared<RejoinFlags>();
  args::Command* const verb =
      AddVerb(noun, cli, "rejoin",
              "Makes a region that a forced promotion has replaced follow the primary again.",
              Target::kCluster, RejoinAndTell, flags);
  // The region's compute nodes may be stopped.
  verb->preparse_callback([cli](size_t /*arguments*/) { cli->finds_cluster = false; });
  verb->add_option("region", flags->region, "The region to rejoin.")->required();
  args::Option* const file =
      verb->add_option("--export", flags->file, "Saves the region's database in this file first.")
          ->type_name("FILE.db");
  verb->add_flag("--discard", flags->discards, "Destroys commits that only this region has.")
      ->excludes(file);
  rpc::AddNumber(verb, "--timeout-ms", &flags->timeout_ms,
                 "Waits at most this long for the region to copy the volume.", rpc::kAboveZero);
  verb->footer(
      "It stops the region's nodes, empties its storage nodes and starts them again. It can be "
      "repeated if it was interrupted.");
}

}  // namespace sextant::cli
