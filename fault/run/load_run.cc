// RunLoad: only load and judgement. See run.h.
#include <algorithm>
#include <optional>
#include <set>

#include "absl/strings/str_join.h"
#include "client/admin/discovery.h"
#include "client/admin/member_health.h"
#include "client/admin/status_client.h"
#include "client/admin/writer_poller.h"
#include "client/session.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/database_address.h"
#include "common/rpc/status_wire.h"
#include "common/run/clock.h"
#include "common/run/poll.h"
#include "fault/load/clock.h"
#include "fault/load/load.h"
#include "fault/report/live_line.h"
#include "fault/report/observed_outages.h"
#include "fault/run/own_tables.h"
#include "fault/run/run.h"
#include "status/report/cluster_watch.h"

namespace sextant::fault {
namespace {

constexpr absl::Duration kRequestPatience = absl::Seconds(120);

// The load repeats whatever fails, which does not help against a rejected login.
absl::Status CheckLoginMayWrite(const std::vector<std::string>& endpoints,
                                const OwnTables& tables) {
  const auto session = client::Client(endpoints).NewSession();
  absl::Status status = session->Execute("BEGIN").status();
  if (status.ok()) {
    status = session->Execute(Text("CREATE TABLE ", tables.prefix(), "login(a)")).status();
    session->Execute("ROLLBACK").IgnoreError();
  }
  // RESOURCE_EXHAUSTED: too many wrong logins, or too many sessions.
  const bool is_rejected = admin::IsLoginRejected(status) || absl::IsResourceExhausted(status);
  return is_rejected ? status : absl::OkStatus();
}

// Others may go on writing, so a copy is complete when it has what the writer had at `goal`.
std::string WhatCopiesLack(v1::ComputeStatus writer, const v1::ComputeStatus& goal,
                           const std::vector<std::string>& endpoints) {
  if (IsBinlogRole(rpc::RoleOf(writer))) {
    for (const admin::ComputeNodeAnswer& node : admin::AskWholeCluster(endpoints)) {
      if (!node.status.ok()) return Text(node.status.status().message());
      if (node.status->vdl() < goal.vdl()) return Text(node.status->node(), " is behind");
    }
  }
  for (int i = 0; i < std::min(writer.pgs_size(), goal.pgs_size()); ++i) {
    writer.mutable_pgs(i)->set_last_lsn(std::min(writer.pgs(i).last_lsn(), goal.pgs(i).last_lsn()));
  }
  return admin::WhatMembersLack(writer, /*is_idle=*/true);
}

class LoadRun {
 public:
  LoadRun(const std::vector<std::string>& endpoints, const RunOptions& options)
      : database_addresses_(rpc::DatabaseAddressesIn(endpoints)),
        poller_(endpoints),
        options_(options),
        outages_(options.expected_outage) {}

  absl::Status AwaitCopies(absl::Duration timeout) {
    std::optional<v1::ComputeStatus> goal;
    std::string lack = "no writer answers";
    Instant tell_at = run::Now() + absl::Seconds(3);
    const bool is_complete = Watch(timeout, [&] {
      if (run::Now() >= tell_at) {
        options_.say(Text("waiting up to ", absl::ToInt64Seconds(timeout),
                          " s for complete copies: ", lack));
        tell_at = Instant::Max();
      }
      if (!writer_) return false;
      if (!goal) goal = writer_;
      lack = WhatCopiesLack(*writer_, *goal, endpoints());
      return lack.empty();
    });
    return is_complete ? absl::OkStatus() : absl::UnavailableError("a copy is incomplete: " + lack);
  }

  // The outage would stop the commits of a cluster that lacks a copy already.
  absl::Status AwaitReadyForOutage() {
    RETURN_IF_ERROR(AwaitCopies(options_.max_pause));
    std::set<std::string> zones;
    for (const v1::PgProgress& group : writer_->pgs()) {
      for (const v1::MemberProgress& member : group.members()) zones.insert(member.zone());
    }
    if (zones.contains(options_.expected_outage)) return absl::OkStatus();
    return absl::NotFoundError(Text("no storage node is in the zone ", options_.expected_outage,
                                    "; the zones are: ", absl::StrJoin(zones, ", ")));
  }

  absl::Status Play(const OpenStream& open, RunResult* result) {
    RETURN_IF_ERROR(Load::Prepare(endpoints(), kRequestPatience, open));
    Watch(kRequestPatience, [this] { return writer_.has_value(); });
    const bool has_readers = endpoints().size() > 1;
    Load load({.writers = endpoints(),
               .readers = has_readers ? endpoints() : std::vector<std::string>(),
               .find_nodes = [this] { return endpoints(); },
               .writers_move = true,
               .has_exact_lsns = !writer_ || !IsBinlogRole(rpc::RoleOf(*writer_)),
               .clients = options_.clients,
               .seed = options_.seed,
               .open = open});
    Round round{.seed = options_.seed};
    const bool has_recovered = RunClients(&load, &round);
    if (options_.is_interrupted()) return absl::OkStatus();
    Evidence evidence;
    outages_.AddTo(&evidence, &round);
    evidence.copies = AwaitCopies(has_recovered ? options_.patience : absl::ZeroDuration());
    evidence.last_read =
        load.ReadAll(has_recovered ? kRequestPatience : absl::Seconds(10)).status();
    CheckRound(load.record(), evidence, options_.max_pause, &round);
    result->rounds.push_back(round);
    if (options_.directory.empty()) return absl::OkStatus();
    return WriteRound(options_.directory, "load", round, load.record());
  }

  std::vector<std::string> endpoints() const { return poller_.endpoints(); }

 private:
  // The clients also work while the cluster recovers. Returns whether it has.
  bool RunClients(Load* load, Round* round) {
    outages_ = ObservedOutages(options_.expected_outage);
    round->began = round->struck = MonotonicNow();
    const Instant end = run::Now() + options_.duration;
    load->Start();
    std::vector<std::string> known = endpoints();
    known.insert(known.end(), database_addresses_.begin(), database_addresses_.end());
    report::ClusterWatch watch(known, run::Now());
    LiveLine live(
        load, [] { return std::string(); }, options_.say);
    live.SetDoing("");
    if (!options_.expected_outage.empty()) {
      options_.say(
          Text("the load is running, and waits for an outage of ", options_.expected_outage));
      const bool is_survived = Watch(options_.duration + options_.max_pause,
                                     [&] { return outages_.IsSurvived(load->SamplesFrom(0)); });
      // deploy/report.sh waits for this line.
      options_.say(Text(options_.expected_outage, " may return: ", is_survived ? "" : "too few ",
                        "commits were seen without it"));
    }
    Watch(end - run::Now(), [] { return false; });
    const int64_t enough = load->commits() + options_.clients + 1;  // Some were under way.
    const bool has_recovered =
        Watch(options_.max_pause, [&] { return load->commits() >= enough; }) &&
        AwaitCopies(options_.patience).ok();
    load->Stop();
    round->healed = round->ended = MonotonicNow();
    round->observed = watch.Stop();
    return has_recovered;
  }

  // Polls the writer until `is_done` holds, and returns whether it does.
  bool Watch(absl::Duration timeout, const std::function<bool()>& is_done) {
    for (run::Poll poll(timeout, absl::Milliseconds(500));
         poll.Next() && !options_.is_interrupted();) {
      const bool had_lost_quorum = outages_.has_lost_quorum();
      const Nanos asked = MonotonicNow();
      writer_ =
          poller_.Poll({.method = rpc::kComputeStatusMethod, .timeout = absl::Seconds(2)}).writer;
      if (writer_) outages_.Observe(*writer_, asked, MonotonicNow());
      if (!had_lost_quorum && outages_.has_lost_quorum()) options_.say("there is no write quorum");
      if (is_done()) return true;
    }
    return false;
  }

  const std::vector<std::string> database_addresses_;
  admin::WriterPoller poller_;
  const RunOptions& options_;
  std::optional<v1::ComputeStatus> writer_;  // as of the last poll
  ObservedOutages outages_;
};

}  // namespace

absl::StatusOr<RunResult> RunLoad(const std::vector<std::string>& endpoints,
                                  const RunOptions& options) {
  if (rpc::NodeAddressesIn(endpoints).empty()) {
    return absl::UnavailableError("no machine of --endpoints names a compute node");
  }
  const OwnTables tables;
  RETURN_IF_ERROR(CheckLoginMayWrite(endpoints, tables));
  RunResult result{
      {"load", options.seed, 1, options.clients, "", options.max_pause, /*is_plain_load=*/true}};
  LoadRun run(endpoints, options);
  const absl::Status ready =
      options.expected_outage.empty() ? absl::OkStatus() : run.AwaitReadyForOutage();
  if (ready.ok()) {
    const absl::Status played = run.Play(tables.opener(), &result);
    options.say(Text("dropping the tables ", tables.prefix(), "*"));
    const absl::Status dropped = tables.Drop(run.endpoints(), options.max_pause);
    if (!dropped.ok()) options.say(Text("warning: ", dropped.message()));
    RETURN_IF_ERROR(played);
  } else {
    result.facts.error = Text("nothing was tested, because ", ready.message());
  }
  if (options.is_interrupted()) result.facts.error = "the run was interrupted";
  if (options.directory.empty()) return result;
  RETURN_IF_ERROR(WriteResult(options.directory, result.facts, result.rounds));
  return result;
}

}  // namespace sextant::fault
