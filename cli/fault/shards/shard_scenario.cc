// See shard_scenario.h.
#include "cli/fault/shards/shard_scenario.h"

#include <cstring>
#include <filesystem>
#include <memory>
#include <mutex>
#include <utility>

#include "cli/cluster/databases.h"
#include "cli/cluster/end_on_signal.h"
#include "cli/cluster/launch_command.h"
#include "cli/cluster/local_cluster.h"
#include "cli/fault/load/clock.h"
#include "cli/fault/operations/command_line.h"
#include "cli/fault/shards/shard_load.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/poll.h"
#include "common/shard/shard_name.h"

namespace sextant::fault {
namespace {

constexpr size_t kFirstShards = 3;
// Transfers after each step. Together they almost surely use every shard.
constexpr int64_t kCommitsPerStep = 60;

enum class Blow { kWriter, kRouter, kZone, kSplit };

// The processes of all databases of a local cluster.
std::vector<cli::DatabaseFolder> FoldersOf(const std::string& dir) {
  std::vector<cli::DatabaseFolder> folders =
      cli::LoadDatabases(dir).value_or(std::vector<cli::DatabaseFolder>());
  if (absl::StatusOr<cli::ClusterState> main = cli::LoadState(dir); main.ok()) {
    folders.insert(folders.begin(), {shard::NameOfShard(0), dir, *std::move(main)});
  }
  return folders;
}

class ShardRound {
 public:
  ShardRound(const RunOptions& options, uint64_t seed, const std::string& folder,
             const std::string& programs)
      : options_(options),
        cluster_(folder + "/cluster"),
        sextant_(programs + "/sextant", folder, 2 * options.patience),
        prng_(seed),
        round_{.seed = seed} {
    sextant_.Export("SEXTANT_DIR=" + cluster_);
    sextant_.Export("SEXTANT_BIN_DIR=" + programs);
    sextant_.Export("SEXTANT_COLLECT_LOG=64KiB");
    sextant_.Export("SEXTANT_RETAIN_S=0");
  }

  absl::StatusOr<Round> Play() {
    RETURN_IF_ERROR(sextant_.Run({"cluster", "up", "--shards", Text(kFirstShards), "--readers", "1",
                                  "--segment-size", "64MiB"}));
    std::vector<std::vector<std::string>> routers;
    for (const cli::DatabaseFolder& shard : FoldersOf(cluster_)) {
      routers.push_back(shard.state.ComputeAddresses());
    }
    load_ = std::make_unique<ShardLoad>(std::move(routers), round_.seed);
    RETURN_IF_ERROR(load_->MakeTables());
    round_.began = MonotonicNow();
    load_->Start(options_.clients);
    Note("operation-failed", StrikeAll());
    load_->Stop();
    round_.ended = MonotonicNow();
    Note("no-last-read", load_->ReadAll());
    Note("process-ended", CheckProcesses());
    Note("not-whole", CheckIntegrity());
    for (Anomaly& anomaly : Judge(load_->record(), ShardLoad::kBankTotal)) {
      round_.anomalies.push_back(std::move(anomaly));
    }
    Measure(load_->record().samples, &round_);
    RETURN_IF_ERROR(WriteRound(options_.directory, kShardsScenario, round_, load_->record()));
    return round_;
  }

  // From any thread.
  void KillAll() {
    sextant_.End();
    for (const cli::DatabaseFolder& folder : FoldersOf(cluster_)) {
      (void)cli::KillNodes(folder.state, cli::ResolveTargets(folder.state, {"all"}).value());
    }
  }

 private:
  void Note(const char* kind, const absl::Status& status) {
    if (!status.ok()) round_.anomalies.push_back({kind, std::string(View(status.message()))});
  }

  absl::Status StrikeAll() {
    std::vector<Blow> blows = {Blow::kWriter, Blow::kWriter, Blow::kWriter,
                               Blow::kRouter, Blow::kZone,   Blow::kSplit};
    for (size_t i = blows.size(); i > 1; --i) std::swap(blows[i - 1], blows[prng_.Below(i)]);
    absl::Status status = AwaitCommits();
    round_.struck = MonotonicNow();
    for (size_t i = 0; i < blows.size() && status.ok(); ++i, ++round_.faults) {
      status = Strike(blows[i]);
    }
    round_.healed = MonotonicNow();
    return status.ok() ? AwaitCommits() : status;
  }

  absl::Status Strike(Blow blow) {
    const size_t shard = prng_.Below(shards_);
    if (blow == Blow::kSplit) {
      ++shards_;
      RETURN_IF_ERROR(Command({"shard", "split", Text(shard)}, /*is_mend=*/false));
      return AwaitCommits();
    }
    Words victim = {Text("az", 1 + prng_.Below(3))};
    if (blow != Blow::kZone) {
      ASSIGN_OR_RETURN(const nlohmann::json list, sextant_.Json({"shard", "list"}));
      const bool is_first_writer = list["shards"][shard]["writer"] == "writer";
      const bool takes_first = is_first_writer == (blow == Blow::kWriter);
      victim = {takes_first ? "writer" : "reader-1", "--database", shard::NameOfShard(shard)};
    }
    for (const char* const verb : {"kill", "start"}) {
      Words command = {"cluster", verb};
      command.insert(command.end(), victim.begin(), victim.end());
      RETURN_IF_ERROR(Command(command, /*is_mend=*/command[1] == "start"));
      RETURN_IF_ERROR(AwaitCommits());
    }
    return absl::OkStatus();
  }

  absl::Status Command(const Words& words, bool is_mend) {
    std::string what;
    for (const std::string& word : words) what += Text(what.empty() ? "" : " ", word);
    options_.say(what);
    const Nanos began = MonotonicNow();
    absl::Status status = sextant_.Run(words);
    round_.journal.push_back({began, MonotonicNow(), std::move(what), is_mend});
    return status;
  }

  absl::Status AwaitCommits() {
    const int64_t wanted = load_->commits() + kCommitsPerStep;
    for (run::Poll poll(options_.patience, absl::Milliseconds(10)); poll.Next();) {
      if (load_->commits() >= wanted) return absl::OkStatus();
    }
    return absl::DeadlineExceededError(
        Text("commits did not go on within ", absl::FormatDuration(options_.patience)));
  }

  absl::Status CheckProcesses() const {
    for (const cli::DatabaseFolder& folder : FoldersOf(cluster_)) {
      for (const cli::NodeState& node : folder.state.nodes) {
        const bool is_own = node.is_compute() || folder.dir == cluster_;
        if (!is_own || cli::StateOf(node.process) != cli::ProcessState::kStopped) continue;
        return absl::InternalError(Text(node.name, " of ", folder.name, " has ended:\n",
                                        cli::LogTail(folder.dir, node.name)));
      }
    }
    return absl::OkStatus();
  }

  absl::Status CheckIntegrity() {
    ASSIGN_OR_RETURN(const std::string said,
                     sextant_.Output({"sql", "-e", "PRAGMA integrity_check"}));
    return said == "ok\n" ? absl::OkStatus() : absl::DataLossError(said);
  }

  const RunOptions& options_;
  const std::string cluster_;
  CommandLine sextant_;
  Prng prng_;
  Round round_;
  size_t shards_ = kFirstShards;
  std::unique_ptr<ShardLoad> load_;
};

}  // namespace

absl::StatusOr<RunResult> RunShards(const RunOptions& options) {
  namespace fs = std::filesystem;
  if (options.has_doors || options.has_engine || !options.storage_flags.empty()) {
    return absl::InvalidArgumentError(
        "the scenario shards takes none of --doors, --engine and --storage-failpoint");
  }
  RETURN_IF_ERROR(MakeEmptyFolder(options.directory));
  ASSIGN_OR_RETURN(const cli::Binaries binaries, cli::FindBinaries());
  RunResult result{.facts = {kShardsScenario, options.seed, options.rounds, options.clients, ""}};
  for (int number = 1; number <= options.rounds && result.is_explained(); ++number) {
    const uint64_t seed = options.seed + static_cast<uint64_t>(number) - 1;
    const std::string folder =
        fs::absolute(Text(options.directory, "/seed-", seed)).lexically_normal().string();
    RETURN_IF_ERROR(MakeEmptyFolder(folder));
    ShardRound round(options, seed, folder, fs::absolute(binaries.folder).string());
    const cli::EndOnSignal end_on_signal([&](int signal) {
      round.KillAll();
      options.say(Text("ended by SIG", sigabbrev_np(signal), ": killed the servers in ", folder,
                       "; this round is not checked"));
    });
    absl::StatusOr<Round> played = round.Play();
    round.KillAll();
    if (played.ok()) {
      played->number = number;
      result.rounds.push_back(*std::move(played));
    } else {
      result.facts.error = played.status().ToString();
    }
    RETURN_IF_ERROR(WriteResult(options.directory, result.facts, result.rounds));
    std::error_code ignored;
    if (result.is_explained() && !options.keeps_cluster) fs::remove_all(folder, ignored);
  }
  return result;
}

}  // namespace sextant::fault
