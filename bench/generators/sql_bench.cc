// `bench sql`: transactions of a workload on a table of their own.
#include <iostream>
#include <mutex>
#include <utility>

#include "absl/strings/str_format.h"
#include "bench/generators/append_load.h"
#include "bench/generators/workload.h"
#include "client/admin/status_client.h"
#include "client/session.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/thread.h"

namespace sextant::cli {
namespace {

// One client. A session blocks, so it has a thread, as in most programs.
class SqlStream final : public AppendStream {
 public:
  SqlStream(client::Client* cluster, const BenchOptions& options)
      : session_(cluster->NewSession({.preference = OptionsOfLoad(options).preference,
                                      .patience = OptionsOfLoad(options).patience})),
        requests_(options),
        thread_("sql-client", [this] { Serve(); }) {}
  ~SqlStream() override {
    Hand([this] { is_over_ = true; });
    thread_.join();
  }

  void Send(std::function<void(const absl::Status&)> done) override {
    Hand([&] { done_ = std::move(done); });
  }
  client::AppendTransport transport() const override { return client::AppendTransport::kNone; }

 private:
  template <typename Change>
  void Hand(const Change& change) {
    const std::lock_guard lock(mutex_);
    change();
    changed_.notify_one();
  }

  void Serve() {
    while (true) {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return done_ != nullptr || is_over_; });
      if (is_over_) return;
      const auto done = std::exchange(done_, nullptr);
      lock.unlock();
      done(session_->Execute(requests_.Next()).status());
    }
  }

  const std::unique_ptr<client::Session> session_;
  WorkloadRequests requests_;
  std::mutex mutex_;  // guards done_ and is_over_
  run::Condition changed_;
  std::function<void(const absl::Status&)> done_;  // of the request that is to be sent
  bool is_over_ = false;
  run::Thread thread_;
};

absl::Status LoadTable(client::Client* cluster, const BenchProgress& progress,
                       BenchReport* report) {
  std::vector<std::unique_ptr<AppendStream>> streams;
  BenchOptions options = report->options;
  try {
    for (int i = 0; i < options.clients; ++i, ++options.seed) {
      streams.push_back(std::make_unique<SqlStream>(cluster, options));
    }
  } catch (const std::system_error&) {
    return absl::ResourceExhaustedError(
        Text("this process may have only ", streams.size(), " threads: use fewer --clients"));
  }
  return Measure(std::move(streams), progress, report);
}

absl::Status ExecutePatiently(client::Session* session, const std::string& sql) {
  return session->Execute(client::Request{.statements = {{sql}}, .timeout = absl::Minutes(1)})
      .status();
}

// Makes the table at the writer, and waits until the endpoint shows it: that may be the mirror of
// another region.
absl::Status MakeBenchTable(client::Session* session, const BenchOptions& options) {
  for (const std::string& sql : SetUpStatements(options)) {
    if (options.is_interrupted()) return absl::CancelledError("interrupted");
    RETURN_IF_ERROR(ExecutePatiently(session, sql));
  }
  if (options.follows_writer || session->address() == options.endpoint) return absl::OkStatus();
  return client::Client({options.endpoint})
      .NewSession({.preference = client::Preference::kOnly, .token = session->token()})
      ->Execute("SELECT count(*) FROM sqlite_schema")
      .status();
}

}  // namespace

absl::StatusOr<BenchReport> RunSqlBench(const BenchOptions& options,
                                        const BenchProgress& progress) {
  BenchReport report{.name = "sql", .options = options};
  if (options.workload == Workload::kRead) report.unit = "reads";
  report.options.streams = options.clients;
  const std::string& table = report.options.table += absl::StrFormat("_%016x", run::Random64());
  progress(Text("making ", table, " with ", options.rows, " rows"));
  client::Client cluster(options.EndpointsOfLoad());
  absl::Status status = MakeBenchTable(cluster.NewSession().get(), report.options);
  if (admin::IsLoginRejected(status)) return status;
  if (status.ok()) status = LoadTable(&cluster, progress, &report);
  const std::string drop = "DROP TABLE IF EXISTS " + table;
  const absl::Status dropped = ExecutePatiently(cluster.NewSession().get(), drop);
  if (!dropped.ok()) std::cerr << "warning: the table may stay: run " << drop << "\n";
  RETURN_IF_ERROR(status);
  if (report.ended_early.ok()) RETURN_IF_ERROR(dropped);
  return report;
}

}  // namespace sextant::cli
