// MeasurePath: one path's cluster, from up to down.
#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>

#include "absl/time/clock.h"
#include "bench/generators/compare/commit_ledger.h"
#include "bench/generators/compare/compare.h"
#include "bench/generators/compare/lag_sampler.h"
#include "client/admin/compute_client.h"
#include "client/admin/status_client.h"
#include "client/session.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kPatience = absl::Minutes(2);
constexpr absl::Duration kPoll = absl::Milliseconds(5);
constexpr int kLedgerClients = 4;
constexpr uint64_t kCommitsBeforeAKill = 200;

bool Leads(const absl::StatusOr<v1::ComputeStatus>& status) {
  return status.ok() && rpc::IsOpen(*status) && rpc::RoleOf(*status) != RoleKind::kMirror;
}
bool Follows(const absl::StatusOr<v1::ComputeStatus>& status) {
  return status.ok() && rpc::PhaseOf(*status) == NodePhase::kFollowing &&
         status->reader().is_connected();
}

class PathRun {
 public:
  PathRun(const ComparePath& path, const CompareOptions& options, BenchProgress progress)
      : path_(path), options_(options), progress_(std::move(progress)) {}
  ~PathRun() {
    if (cluster_ != nullptr) cluster_->Stop(Names(), absl::Seconds(5));
  }

  absl::StatusOr<PathReport> Run() {
    RETURN_IF_ERROR(Up());
    RETURN_IF_ERROR(Load());
    RETURN_IF_ERROR(CommitLedger::Prepare(Endpoints()));
    for (int i = 0; i < 2 * options_.failures; ++i) {
      if (options_.load.is_interrupted()) return absl::CancelledError("interrupted");
      RETURN_IF_ERROR(i < options_.failures ? Restart() : FailOver());
    }
    return std::move(report_);
  }

 private:
  std::vector<std::string> Endpoints() const { return cluster_->state().ComputeAddresses(); }
  std::vector<std::string> Names() const {
    std::vector<std::string> names;
    for (const NodeState& node : cluster_->state().nodes) names.push_back(node.name);
    return names;
  }

  void Say(const std::string& text) { progress_(path_.name + ": " + text); }

  absl::Status Up() {
    Say("up");
    const std::string dir = Text(options_.dir, "/", path_.name);
    std::error_code ignored;
    std::filesystem::create_directories(options_.dir, ignored);
    ASSIGN_OR_RETURN(LocalCluster cluster,
                     LocalCluster::OpenOrCreate(dir, path_.settings, [](const std::string&) {}));
    cluster_ = std::make_unique<LocalCluster>(std::move(cluster));
    RETURN_IF_ERROR(cluster_->Start(Names(), "warn", kPatience).status());
    RETURN_IF_ERROR(client::Client(Endpoints()).FindWriter(kPatience).status());
    RETURN_IF_ERROR(cluster_->MarkVolumeCreated());
    return AwaitFollowers();
  }

  template <typename Condition>
  absl::Status Await(const std::string& what, Condition condition) {
    if (run::PollUntil(kPatience, kPoll, condition)) return absl::OkStatus();
    return absl::UnavailableError(Text(path_.name, ": ", what, " took too long"));
  }

  // One leads, all others follow it.
  absl::Status AwaitFollowers() {
    return Await("waiting for the followers to catch up", [&] {
      const auto nodes = admin::AskComputeNodes(Endpoints());
      return std::ranges::count_if(nodes, Leads) == 1 &&
             std::ranges::count_if(nodes, Follows) + 1 == std::ssize(nodes);
    });
  }

  absl::Status Load() {
    std::vector<pid_t> processes;
    for (const NodeState& node : cluster_->state().nodes) processes.push_back(node.process.pid);
    TrafficMeter meter(processes);
    ASSIGN_OR_RETURN(const std::string writer, client::Client(Endpoints()).FindWriter(kPatience));
    std::vector<std::string> followers = Endpoints();
    std::erase(followers, writer);
    absl::Status measured;
    std::unique_ptr<LagSampler> sampler;
    BenchOptions load = options_.load;
    load.endpoint = writer;
    load.on_measuring = [&](bool begins) {
      if (begins) {
        measured = meter.Begin();
        sampler = std::make_unique<LagSampler>(followers);
        return;
      }
      if (!measured.ok()) return;
      absl::StatusOr<Traffic> traffic = meter.Read();
      measured = traffic.status();
      if (traffic.ok()) report_.traffic = *traffic;
      report_.lag = sampler->Stop();
    };
    ASSIGN_OR_RETURN(report_.load, RunSqlBench(load, [&](const std::string& text) { Say(text); }));
    return measured;
  }

  absl::StatusOr<std::string> Leader() {
    std::string name;
    RETURN_IF_ERROR(Await("finding the leader", [&] {
      for (const auto& node : admin::AskComputeNodes(Endpoints())) {
        if (Leads(node)) name = node->node();
      }
      return !name.empty();
    }));
    return name;
  }

  // Kills the leader under the ledger's load, calls `recover`, and stops the ledger. Returns the ms
  // from the kill until the first commit is answered that was asked for after it.
  absl::StatusOr<double> TimeOutage(const std::string& leader, CommitLedger* ledger,
                                    const std::function<absl::Status()>& recover) {
    RETURN_IF_ERROR(Await("commits before the kill",
                          [&] { return ledger->answered() >= kCommitsBeforeAKill; }));
    const absl::Time killed = absl::Now();
    KillNodes(cluster_->state(), {leader});
    RETURN_IF_ERROR(recover());
    std::optional<absl::Time> answered;
    RETURN_IF_ERROR(Await("the first commit after the kill", [&] {
      answered = ledger->FirstAnswered(killed);
      return answered.has_value();
    }));
    ledger->Stop();
    next_ = ledger->next();
    return absl::ToDoubleMilliseconds(*answered - killed);
  }

  absl::Status Restart() {
    ASSIGN_OR_RETURN(const std::string leader, Leader());
    Say(Text("kill -9 of ", leader, ", and its restart"));
    CommitLedger ledger(Endpoints(), kLedgerClients, next_);
    const auto restart = [&] { return cluster_->Start({leader}, "warn", kPatience).status(); };
    ASSIGN_OR_RETURN(report_.restart_ms.emplace_back(), TimeOutage(leader, &ledger, restart));
    return AwaitFollowers();
  }

  absl::Status FailOver() {
    ASSIGN_OR_RETURN(const std::string leader, Leader());
    Say(Text("kill -9 of ", leader, ", and a promotion"));
    CommitLedger ledger(Endpoints(), kLedgerClients, next_);
    const auto promote = [this] { return PromoteBest(); };
    ASSIGN_OR_RETURN(report_.failover_ms.emplace_back(), TimeOutage(leader, &ledger, promote));
    const std::set<int64_t>& answered = ledger.Stop();
    ASSIGN_OR_RETURN(const uint64_t lost, CommitLedger::CountLost(Endpoints(), answered));
    report_.answered += answered.size();
    report_.lost += lost;
    RETURN_IF_ERROR(cluster_->Start({leader}, "warn", kPatience).status());
    return AwaitFollowers();
  }

  // The follower that shows most; asked again while it refuses, for others may still answer late.
  absl::Status PromoteBest() {
    const std::vector<std::string> endpoints = Endpoints();
    // What the asynchronous path loses is part of the comparison.
    const bool is_forced = path_.settings.semi_sync_acks == 0u;
    return Await("a promotion", [&] {
      const std::optional<size_t> best = admin::MostAdvanced(admin::AskComputeNodes(endpoints));
      return best.has_value() && admin::Promote(endpoints[*best], is_forced, absl::Seconds(5)).ok();
    });
  }

  const ComparePath& path_;
  const CompareOptions& options_;
  const BenchProgress progress_;
  PathReport report_{.name = path_.name, .what = path_.what};
  std::unique_ptr<LocalCluster> cluster_;
  int64_t next_ = 1;
};

}  // namespace

std::vector<ComparePath> PathsToCompare(const CompareOptions& options) {
  ComparePath log{.name = "log",
                  .what = Text("6 storage nodes, writer, ", options.followers, " readers")};
  log.settings.readers = options.followers;
  const auto binlog = [&](const char* name, uint32_t acks) {
    ComparePath path{.name = name, .what = Text("source, ", options.followers, " replicas")};
    if (acks > 0) path.what += Text(", ", acks, " acknowledges each commit");
    path.settings.mode = "binlog";
    path.settings.replicas = options.followers;
    path.settings.semi_sync_acks = acks;
    return path;
  };
  return {log, binlog("semi-sync", options.semi_sync_acks), binlog("async", 0)};
}

absl::StatusOr<PathReport> MeasurePath(const ComparePath& path, const CompareOptions& options,
                                       const BenchProgress& progress) {
  return PathRun(path, options, progress).Run();
}

}  // namespace sextant::cli
