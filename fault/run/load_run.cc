// RunLoad: only load and judgement. See run.h.
#include <algorithm>

#include "absl/time/clock.h"
#include "client/admin/status_client.h"
#include "client/session.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/clock.h"
#include "common/run/poll.h"
#include "fault/load/clock.h"
#include "fault/load/load.h"
#include "fault/report/live_line.h"
#include "fault/run/run.h"
#include "status/report/cluster_watch.h"

namespace sextant::fault {
namespace {

bool AnyIsOfBinlog(const std::vector<std::string>& endpoints) {
  const auto answers = admin::AskComputeNodes(endpoints);
  return std::any_of(answers.begin(), answers.end(), [](const auto& answer) {
    return answer.ok() && IsBinlogRole(rpc::RoleOf(*answer));
  });
}

// The load repeats whatever fails, which does not help against a rejected login.
absl::Status CheckLoginMayWrite(const std::vector<std::string>& endpoints) {
  const auto session = client::Client(endpoints).NewSession();
  absl::Status status = session->Execute("BEGIN").status();
  if (status.ok()) {
    status = session->Execute("CREATE TABLE load_login_check(a)").status();
    session->Execute("ROLLBACK").IgnoreError();
  }
  // RESOURCE_EXHAUSTED: too many wrong logins, or too many sessions.
  const bool is_rejected = admin::IsLoginRejected(status) || absl::IsResourceExhausted(status);
  return is_rejected ? status : absl::OkStatus();
}

}  // namespace

absl::StatusOr<RunResult> RunLoad(const std::vector<std::string>& endpoints,
                                  const RunOptions& options) {
  RETURN_IF_ERROR(CheckLoginMayWrite(endpoints));
  RETURN_IF_ERROR(Load::Prepare(endpoints, options.patience));
  LoadOptions load_options;
  load_options.writers = endpoints;
  load_options.has_exact_lsns = !AnyIsOfBinlog(endpoints);
  if (endpoints.size() > 1) {  // readers among them, one of which may be promoted meanwhile
    load_options.readers = endpoints;
    load_options.writers_move = true;
  }
  load_options.clients = options.clients;
  load_options.seed = options.seed;
  load_options.first_key = absl::ToUnixMicros(absl::Now());  // beyond those of runs before
  Load load(load_options);
  Round round;
  round.seed = options.seed;
  round.began = round.struck = MonotonicNow();
  load.Start();
  {
    report::ClusterWatch watch(endpoints, run::Now());
    LiveLine live(
        &load, [] { return std::string(); }, options.say);
    live.SetDoing("");
    absl::SleepFor(options.duration);
    const int64_t target = load.commits() + 1;  // it is open at the end
    run::PollUntil(options.patience, absl::Milliseconds(10),
                   [&] { return load.commits() >= target; });
    load.Stop();
    round.observed = watch.Stop();
  }
  round.healed = round.ended = MonotonicNow();
  const auto all = load.ReadAll(options.patience);
  if (!all.ok()) round.anomalies.push_back({"no-last-read", all.status().ToString()});
  for (Anomaly& anomaly : Judge(load.record(), kBankTotal)) {
    round.anomalies.push_back(std::move(anomaly));
  }
  round.checked.insert(std::begin(kRulesOfHistory), std::end(kRulesOfHistory));
  Measure(load.record().samples, &round);
  RunResult result{{"load", options.seed, 1, options.clients, "", /*is_plain_load=*/true}, {round}};
  if (options.directory.empty()) return result;
  RETURN_IF_ERROR(WriteRound(options.directory, "load", round, load.record()));
  RETURN_IF_ERROR(WriteResult(options.directory, result.facts, result.rounds));
  return result;
}

}  // namespace sextant::fault
