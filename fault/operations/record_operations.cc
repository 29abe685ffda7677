// See record_operations.h.
#include "fault/operations/record_operations.h"

#include <string>
#include <vector>

#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "fault/load/clock.h"
#include "fault/operations/status_checks.h"
#include "fault/report/verdict.h"
#include "fault/scenario/draw.h"

namespace sextant::fault {
namespace {

// More than can have been under way, and enough for both leaders to have a turn.
constexpr int64_t kAppendsBetweenFaults = 600, kAppendsDuringFault = 50;

absl::Status PlayRecordActions(Deployment* deployment, RecordOperations* records,
                               const RunOptions& options, Round* round) {
  const std::string region = deployment->primary();
  Words zone;
  for (const OperationsPlan::Action& action : deployment->plan().actions) {
    const Nanos began = MonotonicNow();
    const std::string name(NameOf(action.operation));
    options.say(Text(name, ", after ", records->load().acknowledged(), " appends"));
    if (action.operation == Operation::kKillZone) {
      Prng prng(action.seed);
      const std::string lost = PickOf({"az1", "az2", "az3"}, &prng);
      zone = deployment->Nodes(region, [&](const auto& node) { return node.zone == lost; });
    }
    absl::Status status = action.operation == Operation::kKillZone ? deployment->Kill(region, zone)
                          : action.operation == Operation::kStartZone
                              ? deployment->Start(region, zone)
                          : action.operation == Operation::kKillLogWriter ? records->KillWriter()
                                                                          : records->PauseWriter();
    round->journal.push_back({began, MonotonicNow(), name});
    ++round->faults;
    if (status.ok()) status = records->AwaitAppends(kAppendsBetweenFaults);
    RETURN_IF_ERROR(ErrorAbout(name, status));
  }
  return absl::OkStatus();
}

}  // namespace

RecordOperations::RecordOperations(Deployment* deployment, uint64_t seed, absl::Duration rest)
    : deployment_(*deployment),
      load_({.find_nodes =
                 [deployment] {
                   return deployment->state(deployment->raw_volume()).ComputeAddresses();
                 },
             .seed = seed,
             .rest = rest,
             .timeout = deployment->timeout()}) {}

absl::Status RecordOperations::Start() {
  RETURN_IF_ERROR(load_.Start());
  liveness_ = std::make_unique<LivenessWatch>(LivenessWatch::Sources{
      .progress = [this] { return load_.progress(); },
      .volumes = [this] { return std::vector{deployment_.state(deployment_.raw_volume())}; }});
  return absl::OkStatus();
}

absl::Status RecordOperations::AwaitAppends(int64_t count) {
  const int64_t wanted = load_.acknowledged() + count;
  return deployment_.Await([&] {
    return load_.acknowledged() >= wanted ? absl::OkStatus()
                                          : absl::UnavailableError("the leaders do not append");
  });
}

absl::Status RecordOperations::KillWriter() {
  const std::string volume = deployment_.raw_volume();
  ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.AwaitLeader(volume));
  RETURN_IF_ERROR(deployment_.Kill(volume, {leader.node()}));
  RETURN_IF_ERROR(deployment_.AwaitLeader(volume).status());
  RETURN_IF_ERROR(AwaitAppends(kAppendsDuringFault));
  return deployment_.Start(volume, {leader.node()});
}

absl::Status RecordOperations::PauseWriter() {
  const std::string volume = deployment_.raw_volume();
  ASSIGN_OR_RETURN(const v1::ComputeStatus leader, deployment_.AwaitLeader(volume));
  CommandLine& sextant = deployment_.sextant();
  RETURN_IF_ERROR(sextant.Run({"cluster", "pause", leader.node(), "--dir", volume}));
  RETURN_IF_ERROR(deployment_.AwaitLeader(volume).status());
  RETURN_IF_ERROR(AwaitAppends(kAppendsDuringFault));
  return sextant.Run({"cluster", "resume", leader.node(), "--dir", volume});
}

absl::Status RecordOperations::Restore() {
  const auto run = [this](const Words& command) {
    return deployment_.sextant().Run(deployment_.On(deployment_.raw_volume(), command));
  };
  const Nanos backed_up = MonotonicNow();
  RETURN_IF_ERROR(run({"backup", "run", "--to", "log-backups"}));
  RETURN_IF_ERROR(CheckRestored("log-backups", backed_up));
  RETURN_IF_ERROR(run({"backup", "start", "--to", "log-archive"}));
  RETURN_IF_ERROR(AwaitAppends(/*count=*/100));
  const Nanos stopped = MonotonicNow();
  RETURN_IF_ERROR(run({"backup", "stop"}));
  return CheckRestored("log-archive", stopped);
}

absl::Status RecordOperations::CheckRestored(const std::string& target, Nanos began) {
  CommandLine& sextant = deployment_.sextant();
  const std::string root = deployment_.root(), name = "restored-" + target;
  RETURN_IF_ERROR(
      sextant.Run({"backup", "restore", "--from", target, "--into", name, "--dir", root}));
  ASSIGN_OR_RETURN(const nlohmann::json list, sextant.Json({"database", "list", "--dir", root}));
  Words endpoints;
  for (const nlohmann::json& database : list.value("databases", nlohmann::json::array())) {
    if (database.value("name", "") == name) endpoints = database.value("endpoints", Words());
  }
  if (endpoints.empty()) return absl::InternalError(Text(name, " has no compute nodes"));
  RETURN_IF_ERROR(load_.ReadCopy(name, endpoints, began));
  return sextant.Run({"database", "drop", name, "--yes", "--dir", root});
}

absl::Status RecordOperations::Conclude(bool is_played, const RunOptions& options, Round* round) {
  if (liveness_ != nullptr) liveness_->Finish(round);
  absl::Status finished =
      is_played ? load_.Finish() : absl::UnknownError("the log was not read at the end");
  const std::vector<Anomaly> found = load_.Check();
  round->checked.insert(Rule::kRecords);
  round->anomalies.insert(round->anomalies.end(), found.begin(), found.end());
  options.say(load_.Summary());
  return finished;
}

Round PlayRecordFaults(Deployment* deployment, const RunOptions& options, uint64_t seed,
                       LoadRecord* record) {
  RecordOperations records(deployment, seed, absl::Milliseconds(10));
  Round round{.seed = seed, .began = MonotonicNow()};
  absl::Status played = records.Start();
  if (played.ok()) played = records.AwaitAppends(kAppendsBetweenFaults);
  round.struck = MonotonicNow();
  if (played.ok()) played = PlayRecordActions(deployment, &records, options, &round);
  round.healed = MonotonicNow();
  if (played.ok()) played = records.AwaitAppends(kAppendsBetweenFaults);
  round.ended = MonotonicNow();
  Evidence evidence;
  evidence.last_read = records.Conclude(played.ok(), options, &round);
  if (played.ok()) evidence.copies = AwaitTrueHealth(deployment, /*is_idle=*/true);
  if (played.ok()) played = deployment->CheckProcesses();
  if (played.ok()) round.checked.insert(Rule::kProcesses);
  if (!played.ok()) round.anomalies.push_back({"operation", std::string(View(played.message()))});
  record->samples = records.load().samples();
  CheckRound(*record, evidence, options.max_pause, &round);
  return round;
}

}  // namespace sextant::fault
