// `sextant shard list`, `split` and `sweep`.
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/strings/str_format.h"
#include "cli/command/compute_nodes.h"
#include "cli/operations/databases/shard_access.h"
#include "cli/operations/databases/shard_split.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "sql/shard/shard_name.h"
#include "sql/shard/slot.h"
#include "sql/shard/split_plan.h"

namespace sextant::cli {
namespace {

// What could not be observed is null.
nlohmann::ordered_json ShardJson(ShardedDatabase* database, shard::ShardNumber number) {
  const shard::ShardInfo& info = database->map().at(number);
  nlohmann::ordered_json json = {{"shard", number.value()},
                                 {"database", shard::NameOfShard(number.value())},
                                 {"volume", FormatVolumeId(info.volume)},
                                 {"slots", shard::SlotsText(info.slots)},
                                 {"slot_count", shard::CountSlots(info.slots)},
                                 {"swept", info.is_swept},
                                 {"writer", nullptr},
                                 {"commits", nullptr},
                                 {"bytes", nullptr}};
  const absl::StatusOr<std::vector<std::string>> nodes = database->NodesOf(number);
  if (!nodes.ok()) return json;
  const absl::StatusOr<WriterAnswer> writer = AskWriter({.endpoints = *nodes});
  if (!writer.ok() || !rpc::IsOpen(writer->status)) return json;
  json["writer"] = writer->status.node();
  json["commits"] = writer->status.commits();
  const absl::StatusOr<int64_t> bytes =
      database->IntegerOn(number,
                          "SELECT (page_count - freelist_count) * page_size "
                          "FROM pragma_page_count, pragma_freelist_count, pragma_page_size");
  if (bytes.ok()) json["bytes"] = *bytes;
  return json;
}

std::string ShardLine(const nlohmann::ordered_json& shard) {
  const bool has_writer = !shard["writer"].is_null();
  return absl::StrFormat(
      "%-5d  %-9s  %-9s  %9s  %10s  %5.1f %%  %s%s\n", shard["shard"].get<int>(),
      shard["database"].get<std::string>(),
      has_writer ? shard["writer"].get<std::string>() : "none",
      shard["bytes"].is_null() ? "-" : SizeText(shard["bytes"].get<uint64_t>()),
      has_writer ? Text(shard["commits"].get<uint64_t>()) : "-",
      shard["slot_count"].get<double>() / 655.36, shard["slots"].get<std::string>(),
      shard["swept"].get<bool>() ? "" : "  not swept: run `sextant shard sweep`");
}

absl::Status ListShards(const GlobalOptions& options, const ShardFlags& /*flags*/) {
  ASSIGN_OR_RETURN(const auto database, OpenShards(options));
  auto shards = nlohmann::ordered_json::array();
  for (const shard::ShardNumber number : database->map().numbers()) {
    shards.push_back(ShardJson(database.get(), number));
  }
  std::string text = "shard  database   writer          size     commits    share  slots\n";
  for (const nlohmann::ordered_json& shard : shards) text += ShardLine(shard);
  for (const auto& [table, key] : database->map().keys) {
    text += Text(table, " is sharded by ", key, "\n");
  }
  return PrintResult(options, {{"shards", shards}, {"keys", database->map().keys}}, text);
}

absl::Status SplitVerb(const GlobalOptions& options, const ShardFlags& flags) {
  ASSIGN_OR_RETURN(const FinishedSplit split, SplitAndSweep(options, flags));
  return PrintResult(
      options,
      {{"source", split.source.value()},
       {"shard", split.added},
       {"slots", split.slots},
       {"pause_ms", absl::ToDoubleMilliseconds(split.pause)},
       {"swept_rows", split.swept_rows}},
      Text("shard ", split.added, " has taken slots ", split.slots, " from shard ", split.source,
           "; writes paused for ", absl::ToInt64Milliseconds(split.pause), " ms\n"));
}

absl::Status SweepVerb(const GlobalOptions& options, const ShardFlags& /*flags*/) {
  ASSIGN_OR_RETURN(const int64_t rows, SweepShards(options));
  return PrintResult(options, {{"swept_rows", rows}},
                     Text("all shards are swept; ", rows, " rows were deleted\n"));
}

}  // namespace

void AddShardCommands(args::Command* app, Cli* cli) {
  args::Command* const noun = AddNoun(app, "shard", "Lists and splits the shards of main.");
  const auto flags = std::make_shared<ShardFlags>();
  AddVerb(noun, cli, "list",
          "Lists the shards with their writers, sizes and slots, and the shard keys.",
          Target::kCluster, ListShards, flags);
  args::Command* const split =
      AddVerb(noun, cli, "split",
              "Moves half of a shard's slots to a new shard, while the database serves.",
              Target::kClusterInDir, SplitVerb, flags);
  split->add_option("shard", flags->source, "Number of the shard.");
  split->add_option("--key", flags->key, "Moves only the slot of this key.")->type_name("VALUE");
  AddAccessOptions(split, &cli->options);
  AddAccessOptions(AddVerb(noun, cli, "sweep",
                           "Finishes an interrupted split: deletes the rows that have moved.",
                           Target::kClusterInDir, SweepVerb, flags),
                   &cli->options);
}

}  // namespace sextant::cli
