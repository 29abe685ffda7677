// See staging_trial.h.
#include "fault/operations/staging_trial.h"

#include <atomic>
#include <csignal>
#include <memory>

#include "client/session.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/poll.h"
#include "common/run/thread.h"

namespace sextant::fault {
namespace {

class StagingTrial {
 public:
  StagingTrial(Deployment* deployment, const KillNode* kill)
      : deployment_(*deployment), kill_(*kill), volume_(deployment->primary()) {}

  absl::Status Play(Backups* backups) {
    RETURN_IF_ERROR(deployment_.Await([this] { return MakeTable(); }));
    RETURN_IF_ERROR(InterruptARewrite());
    // A later restore may choose the state with the abandoned pages, or the one that reuses them.
    RETURN_IF_ERROR(backups->MarkPoint());
    RETURN_IF_ERROR(Insist(NextRewrite()));
    RETURN_IF_ERROR(CheckOutcome(absl::OkStatus()));
    RETURN_IF_ERROR(backups->MarkPoint());
    return Insist(Text("DROP TABLE IF EXISTS ", kStagedTable));
  }

 private:
  // Each row fills a page, so a rewrite takes at least as many LSNs as there are rows.
  static constexpr int kRows = 768;
  static constexpr char kValue[] = "randomblob(3000)";
  // No commit that the writer makes in the background has as many records.
  static constexpr uint64_t kLeastStaged = 16;
  static constexpr int kAttempts = 20;

  std::unique_ptr<client::Session> NewSession() const {
    return client::Client(deployment_.state(volume_).ComputeAddresses())
        .NewSession({.connect_patience = deployment_.timeout(), .patience = deployment_.timeout()});
  }

  // A stall may cause a failover at any time, so `sql` must be safe to repeat.
  absl::Status Insist(const std::string& sql) const {
    return deployment_.Await([&] { return NewSession()->Execute(sql).status(); });
  }

  absl::Status MakeTable() {
    const auto session = NewSession();
    const auto execute = [&](const std::string& sql) { return session->Execute(sql).status(); };
    RETURN_IF_ERROR(execute(Text("DROP TABLE IF EXISTS ", kStagedTable)));
    RETURN_IF_ERROR(execute(Text("CREATE TABLE ", kStagedTable,
                                 "(id INT NOT NULL, tenant INT NOT NULL, v BLOB, version INT, "
                                 "PRIMARY KEY(id, tenant))")));
    if (deployment_.plan().has_shards()) {
      RETURN_IF_ERROR(execute(Text("PRAGMA shard_key('", kStagedTable, ".tenant')")));
      RETURN_IF_ERROR(FindTenantOfFirstShard(session.get()));
    }
    return execute(Text("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ",
                        kRows, ") INSERT INTO ", kStagedTable, " SELECT i, ", tenant_, ", ", kValue,
                        ", 0 FROM n"));
  }

  // A transaction across shards is not staged, so all rows have one key.
  absl::Status FindTenantOfFirstShard(client::Session* session) {
    for (tenant_ = 0; tenant_ < 1000; ++tenant_) {
      ASSIGN_OR_RETURN(const client::Reply route,
                       session->Execute(Text("EXPLAIN SHARDS SELECT * FROM ", kStagedTable,
                                             " WHERE tenant = ", tenant_)));
      if (client::ToText(route.rows().at(0).at(1)) == "0") return absl::OkStatus();
    }
    return absl::InternalError("no key belongs to shard 0");
  }

  std::string NextRewrite() {
    return Text("UPDATE ", kStagedTable, " SET v = ", kValue, ", version = ", ++attempted_,
                " WHERE tenant = ", tenant_);
  }

  // The commit may finish before the kill, and the attempt then does not count.
  absl::Status InterruptARewrite() {
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
      ASSIGN_OR_RETURN(const bool is_killed, RewriteAndKill());
      if (is_killed && committed_ != attempted_) return absl::OkStatus();
    }
    return absl::InternalError(Text("none of ", kAttempts, " commits was killed while it staged"));
  }

  absl::StatusOr<bool> RewriteAndKill() {
    std::unique_ptr<client::Session> session;
    RETURN_IF_ERROR(deployment_.Await([&]() -> absl::Status {
      session = NewSession();
      RETURN_IF_ERROR(session->Execute("BEGIN").status());
      return session->Execute(NextRewrite()).status();
    }));
    ASSIGN_OR_RETURN(const v1::ComputeStatus writer, deployment_.AwaitLeader(volume_));
    ASSIGN_OR_RETURN(const cli::ProcessId process, deployment_.ProcessOf(volume_, writer.node()));
    // This opens the connection, which would take longer than the commit.
    RecordsSince(writer);

    absl::Status answer;
    std::atomic<bool> is_answered = false;
    run::Thread committer("staged-commit", [&] {
      answer = session->Execute("COMMIT").status();
      is_answered = true;
    });
    // The session holds the write lock, so a log with only some of its pages shows the staging.
    uint64_t records = 0;
    run::PollUntil(deployment_.timeout(), absl::Microseconds(200),
                   [&] { return is_answered || (records = RecordsSince(writer)) >= kLeastStaged; });
    const bool is_staging = !is_answered && records >= kLeastStaged && records < kRows * 2 / 3;
    absl::Status killed;
    if (is_staging) {
      // A kill first looks its process up, which would let the commit finish.
      killed = cli::Signal(process, SIGSTOP);
      deployment_.sextant().Note(Text(writer.node(), " has staged ", records, " pages"));
      killed.Update(kill_(writer.node()));
    }
    committer.join();
    session = nullptr;
    RETURN_IF_ERROR(killed);
    RETURN_IF_ERROR(CheckOutcome(answer));
    return is_staging;
  }

  // Returns 0 if that writer does not answer.
  uint64_t RecordsSince(const v1::ComputeStatus& before) {
    const auto now = admin::AskRoles({deployment_.EndpointOf(volume_, before.node())},
                                     rpc::kStatusTimeout, &poller_)[0];
    return now.ok() && now->epoch() == before.epoch() ? now->head() - before.head() : 0;
  }

  // All rows must have one version, which the answer to the last commit allows.
  absl::Status CheckOutcome(const absl::Status& answer) {
    std::string found;
    RETURN_IF_ERROR(deployment_.Await([&]() -> absl::Status {
      ASSIGN_OR_RETURN(
          const client::Value value,
          NewSession()->QueryOne(
              Text("SELECT count(*) || ' rows of version ' || group_concat(DISTINCT version)",
                   " FROM ", kStagedTable, " WHERE tenant = ", tenant_)));
      found = client::ToText(value);
      return absl::OkStatus();
    }));
    const auto has = [&](int version) {
      return found == Text(kRows, " rows of version ", version);
    };
    if (answer.ok() || (client::IsOutcomeUnknown(answer) && has(attempted_))) {
      committed_ = attempted_;
    }
    if (has(committed_)) return absl::OkStatus();
    return absl::DataLossError(Text("the table has ", found, " after the commit of version ",
                                    attempted_, " was answered with ", answer.ToString()));
  }

  Deployment& deployment_;
  const KillNode& kill_;
  const std::string volume_;
  rpc::StatusPoller poller_;
  int tenant_ = 0;
  int attempted_ = 0, committed_ = 0;  // versions
};

}  // namespace

absl::Status KillWhileStaging(Deployment* deployment, Backups* backups, const KillNode& kill) {
  return StagingTrial(deployment, &kill).Play(backups);
}

}  // namespace sextant::fault
