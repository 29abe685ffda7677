// `sextant consumer ...`: for which consumers of the binlog the log is kept, and their lag.
#include <algorithm>
#include <iostream>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/command/compute_nodes.h"
#include "cli/command/context.h"
#include "cli/command/time_options.h"
#include "cli/operations/backup/dormant_settings.h"
#include "cli/operations/databases/branches.h"
#include "client/admin/named_consumers.h"
#include "common/base/byte_size.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/thread.h"
#include "sql/request/named_consumer.h"

namespace sextant::cli {
namespace {

struct ConsumerFlags {
  std::string name;
  std::string keep, max_size;
};
using KeptConsumer = v1::NamedConsumers::Consumer;

// Asks the writer until it has read the consumers, and `is_done` holds for the one of that name,
// or for null if there is none.
template <typename IsDone>
absl::StatusOr<v1::ComputeStatus> AwaitConsumer(const GlobalOptions& options,
                                                const std::string& name, IsDone is_done) {
  const Instant deadline = run::Now() + absl::Seconds(30);
  for (; run::Now() < deadline; run::Pause(absl::Milliseconds(100))) {
    ASSIGN_OR_RETURN(WriterAnswer writer, AskWriterOfVolume(options));
    if (writer.status.is_shard() || writer.status.has_raw()) {
      return absl::FailedPreconditionError(
          "named consumers do not work with shards or a raw volume, which have no binlog");
    }
    const auto& all = writer.status.named_consumers().consumers();
    const auto found = std::ranges::find(all, name, &KeptConsumer::name);
    if (writer.status.has_named_consumers() && is_done(found != all.end() ? &*found : nullptr)) {
      return std::move(writer.status);
    }
  }
  return absl::UnavailableError("the writer does not report the consumers: retry");
}

absl::StatusOr<v1::ComputeStatus> AskForConsumers(const GlobalOptions& options) {
  return AwaitConsumer(options, "", [](const KeptConsumer* /*consumer*/) { return true; });
}

// Finds a dormant consumer too.
absl::StatusOr<std::optional<ConsumerLimits>> FindConsumer(const GlobalOptions& options,
                                                           const v1::ComputeStatus& writer,
                                                           const std::string& name) {
  for (const KeptConsumer& kept : writer.named_consumers().consumers()) {
    if (kept.name() != name) continue;
    return std::optional(ConsumerLimits{kept.keep_seconds(), kept.max_bytes()});
  }
  ASSIGN_OR_RETURN(const auto dormant, ReadDormantConsumers(options, VolumeId(writer.volume())));
  return dormant.contains(name) ? std::optional(dormant.at(name)) : std::nullopt;
}

absl::Status PrintConsumers(const GlobalOptions& options, const v1::ComputeStatus& writer) {
  std::string lines;
  for (const KeptConsumer& consumer : writer.named_consumers().consumers()) {
    lines += admin::NamedConsumerText(consumer) + "\n";
  }
  if (lines.empty() && !options.json()) std::cerr << "there are no named consumers\n";
  return PrintResult(options, {{"consumers", admin::NamedConsumersJson(writer)}}, lines);
}

absl::Status RunConsumerAdd(const GlobalOptions& options, const ConsumerFlags& flags) {
  constexpr size_t kMaxNameBytes = 64;
  if (flags.name.empty() || flags.name.size() > kMaxNameBytes ||
      Printable(flags.name) != flags.name) {
    return absl::InvalidArgumentError(
        Text("a consumer's name has 1 to ", kMaxNameBytes, " bytes of printable characters"));
  }
  ASSIGN_OR_RETURN(const v1::ComputeStatus before, AskForConsumers(options));
  ASSIGN_OR_RETURN(const auto old, FindConsumer(options, before, flags.name));
  uint64_t seconds = old.value_or(ConsumerLimits()).keep_seconds;
  uint64_t bytes = old.value_or(ConsumerLimits()).max_bytes;
  if (!flags.keep.empty()) {
    ASSIGN_OR_RETURN(const absl::Duration keep, ParsePeriod("--keep", flags.keep));
    seconds = absl::ToInt64Seconds(keep);
  }
  if (!flags.max_size.empty()) {
    ASSIGN_OR_RETURN(bytes, ParseByteSize(flags.max_size));
  }
  RETURN_IF_ERROR(
      WriteConsumer(options, sql::kAddConsumer,
                    {flags.name, static_cast<int64_t>(seconds), static_cast<int64_t>(bytes),
                     static_cast<int64_t>(before.volume())}));
  const auto is_kept = [&](const KeptConsumer* consumer) {
    return consumer != nullptr && consumer->max_bytes() == bytes &&
           consumer->keep_seconds() == seconds;
  };
  ASSIGN_OR_RETURN(const v1::ComputeStatus writer, AwaitConsumer(options, flags.name, is_kept));
  return PrintConsumers(options, writer);
}

absl::Status RunConsumerRemove(const GlobalOptions& options, const ConsumerFlags& flags) {
  ASSIGN_OR_RETURN(const v1::ComputeStatus before, AskForConsumers(options));
  ASSIGN_OR_RETURN(const auto old, FindConsumer(options, before, flags.name));
  if (!old.has_value()) {
    return absl::NotFoundError(
        Text("there is no consumer ", flags.name, ": `sextant consumer list` shows them"));
  }
  RETURN_IF_ERROR(WriteConsumer(options, sql::kRemoveConsumer, {flags.name}));
  const auto is_gone = [](const KeptConsumer* consumer) { return consumer == nullptr; };
  ASSIGN_OR_RETURN(const v1::ComputeStatus writer, AwaitConsumer(options, flags.name, is_gone));
  return PrintConsumers(options, writer);
}

absl::Status RunConsumerList(const GlobalOptions& options) {
  ASSIGN_OR_RETURN(const v1::ComputeStatus writer, AskForConsumers(options));
  // The list must also work while the writer cannot run SQL.
  TellDormantConsumers(options, VolumeId(writer.volume())).IgnoreError();
  return PrintConsumers(options, writer);
}

}  // namespace

void AddConsumerCommands(args::Command* app, Cli* cli) {
  static ConsumerFlags flags;  // lives as long as the callbacks that read it
  args::Command* const noun =
      AddNoun(app, "consumer", "Keeps the log for consumers of the binlog.");
  args::Command* const add =
      AddVerb(noun, cli, "add", "Keeps the log for a consumer, or changes its limits.",
              Target::kDatabase, RunConsumerAdd, &flags);
  add->add_option("--keep", flags.keep,
                  "The longest time for which it is kept: 36h, 90m. A new consumer gets 7d.")
      ->type_name("TIME");
  add->add_option("--max-size", flags.max_size,
                  "The most log that is kept, in each copy. A new consumer gets 1GiB.")
      ->type_name("SIZE");
  AddVerb(noun, cli, "list", "Shows the named consumers and their lag.", Target::kDatabase,
          RunConsumerList);
  args::Command* const remove =
      AddVerb(noun, cli, "remove", "Stops keeping the log for a consumer.", Target::kDatabase,
              RunConsumerRemove, &flags);
  for (args::Command* verb : {add, remove}) {
    verb->add_option("name", flags.name, "The consumer's report_host, or else server-ID.")
        ->required();
  }
}

}  // namespace sextant::cli
