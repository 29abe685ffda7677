// See run.h.
#include "fault/run/run.h"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <filesystem>
#include <map>

#include "common/base/file_system_entry.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "fault/cluster/disks.h"
#include "fault/cluster/fault_cluster.h"
#include "fault/cluster/fault_regions.h"
#include "fault/load/engine.h"
#include "fault/load/protocols.h"
#include "fault/run/round_player.h"
#include "local-cluster/end_on_signal.h"

namespace sextant::fault {
namespace {

namespace fs = std::filesystem;

// The log is collected while it is written, so that after a fault much stands in page versions
// alone. Faults wait for the first collection, so the threshold is low.
const std::vector<std::string> kCollectSoon = {"--collect-log", "8KiB"};
const std::vector<std::string> kHoldLittle = {"--retain-s", "0", "--reader-hold-s", "1"};

// Far beyond what the clients of SQL write in any run: the volume grows to hold it.
constexpr uint64_t kEnginePage = 64 << 10;
constexpr uint64_t kEngineSegmentBytes = 16 << 20;

// `flags`, and those of `defaults` that they do not set; both are names and values by turns.
std::vector<std::string> WithDefaults(std::vector<std::string> flags,
                                      const std::vector<std::string>& defaults) {
  for (size_t i = 0; i < defaults.size(); i += 2) {
    if (std::find(flags.begin(), flags.end(), defaults[i]) != flags.end()) continue;
    flags.insert(flags.end(), {defaults[i], defaults[i + 1]});
  }
  return flags;
}

// What a round wrote, for the last look at it.
struct Closed {
  int round = 0;
  int64_t first_key = 0, end_key = 0;
  uint32_t checksum = 0;
};

class Run {
 public:
  Run(const Scenario& scenario, const RunOptions& options)
      : scenario_(scenario), options_(options) {
    result_.facts = {scenario.name,   options.seed, options.rounds,
                     options.clients, "",           options.max_pause};
  }

  absl::Status MakeCluster() {
    RETURN_IF_ERROR(MakeEmptyFolder(options_.directory));
    FaultClusterOptions cluster;
    cluster.directory = options_.directory + "/cluster";
    cluster.has_links = scenario_.needs.links;
    cluster.has_disks = scenario_.needs.disks;
    if (scenario_.needs.small_disk_bytes > 0) cluster.disk_bytes = scenario_.needs.small_disk_bytes;
    cluster.has_caches = scenario_.needs.caches;
    cluster.has_preload = scenario_.needs.preload;
    cluster.has_standby = scenario_.needs.standby;
    cluster.readers = scenario_.needs.readers;
    cluster.replicas = scenario_.needs.replicas;
    cluster.semi_sync_acks = scenario_.needs.semi_sync_acks;
    cluster.has_edge = scenario_.needs.edge;
    cluster.reads_near = scenario_.needs.reads_near;
    if (options_.has_engine) cluster.segment_bytes = kEngineSegmentBytes;
    cluster.compute_flags = WithDefaults(scenario_.compute_flags, kHoldLittle);
    if (scenario_.needs.readers > 0 && !scenario_.needs.fails_over) {
      cluster.compute_flags.push_back("--no-failover");  // the plan says who leads
    }
    // The next writer counts a member that has missed a growth as lost, and by default rebuilds it
    // later than a round waits.
    if (scenario_.needs.fails_over) cluster.compute_flags.push_back("--replace-after-s=20");
    cluster.storage_flags = WithDefaults(scenario_.storage_flags, kCollectSoon);
    cluster.storage_flags.insert(cluster.storage_flags.end(), options_.storage_flags.begin(),
                                 options_.storage_flags.end());
    // The stage has threads, which must inherit the blocked signals.
    end_on_signal_ = std::make_unique<cli::EndOnSignal>([this](int signal) { End(signal); });
    if (scenario_.needs.regions) {
      ASSIGN_OR_RETURN(stage_, FaultRegions::Make(cluster));
    } else {
      ASSIGN_OR_RETURN(stage_, FaultCluster::Make(std::move(cluster)));
    }
    has_stage_ = true;
    RETURN_IF_ERROR(stage_->StartAll(options_.patience));
    RETURN_IF_ERROR(Load::Prepare({stage_->LeaderEndpoint()}, options_.patience));
    return stage_->AwaitWhole(options_.patience,
                              /*idle=*/false);  // nobody harms what never was there
  }

  void PlayAll() {
    for (int number = 1; number <= options_.rounds && result_.is_explained(); ++number) {
      PlayOne(number);
    }
    if (result_.is_explained()) CheckClosedRounds();
  }

  RunResult Finish() {
    end_on_signal_.reset();
    stage_.reset();
    const absl::Status written = WriteResult(options_.directory, result_.facts, result_.rounds);
    if (!written.ok() && result_.facts.error.empty()) result_.facts.error = written.ToString();
    std::error_code ignored;
    if (result_.is_explained() && !options_.keeps_cluster) {
      fs::remove_all(options_.directory + "/cluster", ignored);
    }
    return std::move(result_);
  }

 private:
  // On a thread of its own, in the middle of everything.
  void End(int signal) {
    const size_t ended = has_stage_ ? stage_->EndAll() : 0;
    options_.say(Text("ended by SIG", sigabbrev_np(signal), ": killed ", ended, " servers of ",
                      options_.directory, "/cluster; this round is not checked"));
  }

  // The clients take the protocols and the edges by turns.
  void UseEdges(LoadOptions* load) {
    load->doors.clear();
    for (const FaultEdge::Edge& edge : stage_->edge()->edges()) {
      const auto open = [kept = &kept_[edge.name]](const std::string& address,
                                                   absl::Duration patience) {
        return kept->Open(address, patience);
      };
      load->doors.push_back({open, {edge.mysql}});
      load->doors.push_back({OpenOverHttp, {edge.http}});
    }
    load->open = load->doors.front().open;
    load->writers = load->doors.front().writers;
    load->doors.erase(load->doors.begin());
    load->readers.clear();
    load->writers_move = false;
    load->reads_near = scenario_.needs.reads_near;
  }

  void PlayOne(int number) {
    LoadOptions load = next_load_;
    load.rest = options_.rest;
    load.writers = stage_->WriterEndpoints();
    load.readers = stage_->ReaderEndpoints();
    if (scenario_.needs.promotes) {
      load.writers = load.readers = stage_->ComputeEndpoints();
      load.writers_move = true;
    }
    if (options_.has_doors || scenario_.promises.all_clients_commit) {
      load.doors = {
          {OpenOverGrpc, load.writers, "gRPC"},
          {OpenOverHttp, stage_->ListenerAddresses(&cli::NodeState::http, load.writers), "HTTP"},
          {OpenOverMysql, stage_->ListenerAddresses(&cli::NodeState::mysql, load.writers),
           "MySQL"}};
    }
    if (options_.has_engine && !stage_->is_binlog()) {
      const std::vector<std::string> endpoints = stage_->ComputeEndpoints();
      load.stores = {OpenEngine(endpoints, kEnginePage), OpenEngine(endpoints, kEnginePage)};
    }
    if (stage_->edge() != nullptr) UseEdges(&load);
    load.has_exact_lsns = !stage_->is_binlog();
    load.clients = options_.clients;
    // Rounds are streams of their own: round n of seed s is round 1 of seed s + n - 1.
    load.seed = options_.seed + static_cast<uint64_t>(number) - 1;
    const int64_t first_key = load.first_key;
    const uint64_t seed = load.seed;
    RoundPlayer player(scenario_, options_, stage_.get(), std::move(load));
    const absl::Status played = player.Play(number, seed);
    if (!played.ok()) result_.facts.error = played.ToString();
    result_.rounds.push_back(player.round());
    for (const auto& [edge, kept] : kept_) {
      if (kept.lost() == 0) continue;
      result_.rounds.back().anomalies.push_back(
          {"connection-lost", Text(edge, " has lost ", kept.lost(), " of its clients")});
    }
    next_load_.first_key = player.load().next_key();
    next_load_.first_value = player.load().next_value();
    next_load_.first_session = player.load().next_session();
    closed_.push_back({number, first_key, next_load_.first_key, player.checksum()});
    if (options_.rounds > 1) {
      options_.say(Text("round ", number, " of ", options_.rounds, " (seed ", seed,
                        "): ", player.round().is_explained() ? "explained" : "NOT EXPLAINED"));
    }
    if (number == options_.rounds || !result_.is_explained()) WriteFiles(player);
    // A run that somebody ends keeps what it has come to; why it cannot is told at the end.
    (void)WriteResult(options_.directory, result_.facts, result_.rounds);
  }

  // What earlier rounds left must not change any more.
  void CheckClosedRounds() {
    for (const Closed& closed : closed_) {
      const auto checksum = Load::Checksum({stage_->LeaderEndpoint()}, closed.first_key,
                                           closed.end_key, options_.patience);
      Round& round = result_.rounds[static_cast<size_t>(closed.round) - 1];
      if (!checksum.ok() || *checksum != closed.checksum) round.lost.reset();
      if (!checksum.ok()) {
        round.anomalies.push_back({"no-last-read", checksum.status().ToString()});
      } else if (*checksum != closed.checksum) {
        round.anomalies.push_back({"changed-later", "its keys have different values at the end"});
      }
    }
  }

  void WriteFiles(const RoundPlayer& player) {
    const absl::Status written =
        WriteRound(options_.directory, scenario_.name, player.round(), player.load().record());
    if (!written.ok()) options_.say(std::string(View(written.message())));
  }

  const Scenario& scenario_;
  const RunOptions& options_;
  RunResult result_;
  std::unique_ptr<Stage> stage_;
  std::atomic<bool> has_stage_ = false;
  std::unique_ptr<cli::EndOnSignal> end_on_signal_;  // ends before the stage
  std::map<std::string, KeptConnections> kept_;      // by edge
  LoadOptions next_load_;
  std::vector<Closed> closed_;
};

}  // namespace

absl::Status MakeEmptyFolder(const std::string& path) {
  std::error_code error;
  fs::create_directories(path, error);
  if (error) return absl::UnavailableError(Text("cannot make ", path, ": ", error.message()));
  for (const fs::directory_entry& entry : fs::directory_iterator(path, error)) {
    if (IsFileSystemEntry(entry.path().filename().string())) continue;
    return absl::InvalidArgumentError(
        Text(path, " is not empty: nothing was touched; name an empty or new folder with --dir"));
  }
  if (error) return absl::UnavailableError(Text("cannot read ", path, ": ", error.message()));
  return absl::OkStatus();
}

bool RunResult::is_explained() const {
  return facts.error.empty() &&
         std::all_of(rounds.begin(), rounds.end(), [](const Round& r) { return r.is_explained(); });
}

std::string Prepare(const Scenario& scenario) {
  if (scenario.needs.edge && !FaultEdge::CanStart()) return "needs an etcd: install etcd-server";
  return scenario.needs.disks ? Disks::Prepare(scenario.needs.caches) : "";
}

absl::StatusOr<RunResult> RunScenario(const Scenario& scenario, const RunOptions& options) {
  Run run(scenario, options);
  RETURN_IF_ERROR(run.MakeCluster());
  run.PlayAll();
  return run.Finish();
}

}  // namespace sextant::fault
