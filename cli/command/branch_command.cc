// `sextant branch create` and `list` (docs/guides/branches.md).
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "cli/command/time_options.h"
#include "cli/operations/databases/branch_creation.h"
#include "cli/operations/databases/branches.h"
#include "cli/operations/databases/database_changes.h"
#include "client/admin/branches.h"
#include "common/base/byte_size.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"
#include "status/table.h"

namespace sextant::cli {
namespace {

// The storage nodes limit every hold by their free space.
constexpr uint64_t kNoLogLimit = INT64_MAX;

struct BranchFlags {
  WantedBranch wanted;
  std::string expires;
  std::string max_log;
  int timeout_ms = 60'000;
};

// An empty `only` prints all branches.
absl::Status PrintBranches(const GlobalOptions& options, const std::vector<DatabaseView>& databases,
                           const std::string& only) {
  using Json = nlohmann::ordered_json;
  Json list = Json::array();
  std::vector<TextRow> rows = {
      {"branch", "parent", "LSN", "expires", "log held", "MySQL", "HTTP", "state"}};
  for (const DatabaseView& database : databases) {
    if (!database.branch.has_value() || (!only.empty() && database.name != only)) continue;
    const auto& [origin, expires] = *database.branch;
    const auto parent = std::ranges::find(databases, origin.parent, &DatabaseView::name);
    const BranchHold* const hold = parent == databases.end()
                                       ? nullptr
                                       : FindHold(parent->consumers, origin.HoldOf(database.name));
    v1::BranchProgress progress = database.progress;
    progress.set_parent(origin.parent);
    progress.set_lsn(origin.lsn.value());
    const bool has_size = hold != nullptr && hold->has_kept_bytes();
    const bool has_limit = hold != nullptr && hold->max_bytes() != kNoLogLimit;
    const std::string limit = has_limit ? " of " + SizeText(hold->max_bytes()) : "";
    const std::string expiry = expires == 0 ? "" : UtcText(absl::FromUnixSeconds(expires));
    Json json = DatabasesJson({database})[0];
    json["branch"] = admin::BranchJson(progress);
    json["expires"] = expiry.empty() ? Json() : Json(expiry);
    json["held_bytes"] = has_size ? Json(hold->kept_bytes()) : Json();
    json["max_held_bytes"] = has_limit ? Json(hold->max_bytes()) : Json();
    list.push_back(std::move(json));
    rows.push_back(
        {database.name, origin.parent, Text(origin.lsn), expiry,
         has_size ? Text(SizeText(hold->kept_bytes()), limit) : "", database.writer.mysql,
         database.writer.http,
         database.writer.name.empty() ? database.state : admin::BranchProgressText(progress)});
  }
  return PrintResult(options, {{"branches", list}},
                     rows.size() > 1 ? AlignedRows(rows) : "there are no branches\n");
}

absl::Status RunBranchCreate(const GlobalOptions& options, const BranchFlags& flags) {
  WantedBranch wanted = flags.wanted;
  wanted.timeout = absl::Milliseconds(flags.timeout_ms);
  wanted.max_log_bytes = kNoLogLimit;
  if (!flags.max_log.empty()) {
    ASSIGN_OR_RETURN(wanted.max_log_bytes, ParseByteSize(flags.max_log));
  }
  if (!flags.expires.empty()) {
    ASSIGN_OR_RETURN(wanted.life, ParsePeriod("--expires", flags.expires, absl::Seconds(1)));
  }
  RETURN_IF_ERROR(CreateBranch(options, wanted));
  ASSIGN_OR_RETURN(const auto databases, ObserveAndSweep(options));
  return PrintBranches(options, databases, wanted.name);
}

absl::Status ListBranches(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const auto databases, TidyAndObserve(options));
  return PrintBranches(options, databases, "");
}

}  // namespace

void AddBranchCommands(args::Command* app, Cli* cli) {
  const auto flags = std::make_shared<BranchFlags>();
  args::Command* const noun = AddNoun(app, "branch", "Makes writable copies of a database.");
  args::Command* const create =
      AddVerb(noun, cli, "create",
              "Creates a database that begins as a copy of --database. It serves at once, and "
              "`database drop` deletes it.",
              Target::kDatabaseInDir, RunBranchCreate, flags);
  AddAccessOptions(create, &cli->options);
  create->add_option("name", flags->wanted.name, "Name of the branch.")->required();
  AddAsOf(create, "The point of the parent from which it begins [now].",
          [flags](const backup::RestorePoint& point) { flags->wanted.as_of = point; });
  create->add_option("--expires", flags->expires, "Drops it after this time: 2h, 7d [never].")
      ->type_name("TIME");
  create
      ->add_option("--max-log", flags->max_log,
                   "The most log that the parent keeps for the copy, on each storage node.")
      ->type_name("SIZE")
      ->capture_default_str();
  create->add_option("--readers", flags->wanted.readers, "Number of readers [as many as main has].")
      ->check(args::Range(0, 15));
  rpc::AddNumber(
      create, "--timeout-ms", &flags->timeout_ms,
      "Time limit for the parent's write lock, and again for the branch's nodes to serve.",
      rpc::kAboveZero);
  AddAccessOptions(AddVerb(noun, cli, "list",
                           "Lists the branches with their parent, their point and their progress.",
                           Target::kClusterInDir, ListBranches),
                   &cli->options);
}

}  // namespace sextant::cli
