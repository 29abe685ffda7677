// `bench sql`: transactions of a workload on a table of their own.
#include <grpcpp/channel.h>

#include "cli/bench/measure.h"
#include "cli/bench/workload.h"
#include "client/session.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/node_connection.h"
#include "sextant/v1/sql.grpc.pb.h"

namespace sextant::cli {
namespace {

using SqlLoad = LoadGenerator<v1::SqlRequest, v1::SqlResponse>;

std::string ErrorOf(const v1::SqlResponse& response) {
  return response.has_error() ? response.error().message() : std::string();
}

// Runs statements at the writer, one after the other, and waits until the endpoint shows them: it
// may be the mirror of another region.
absl::Status Execute(const BenchOptions& options, const std::vector<std::string>& statements) {
  const auto session = client::Client({options.endpoint}).NewSession();
  client::Request request{.timeout = absl::Minutes(1)};
  for (const std::string& sql : statements) request.statements.push_back({sql});
  RETURN_IF_ERROR(session->Execute(std::move(request)).status());
  if (session->address() == options.endpoint) return absl::OkStatus();
  return client::Client({options.endpoint})
      .NewSession({.preference = client::Preference::kOnly, .token = session->token()})
      ->Execute("SELECT count(*) FROM sqlite_schema")
      .status();
}

// The table of an interrupted run is replaced, but not a user's table of that name.
absl::Status CheckTableIsUnused(const BenchOptions& options) {
  const auto session = client::Client({options.endpoint}).NewSession();
  ASSIGN_OR_RETURN(const client::Reply reply, session->Execute(ForeignTableQuery()));
  if (reply.results.at(0).rows.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the database has a table sextant_bench that no benchmark made: rename or drop it");
}

}  // namespace

absl::StatusOr<BenchReport> RunSqlBench(const BenchOptions& options,
                                        const BenchProgress& progress) {
  BenchReport report;
  report.name = "sql";
  if (options.workload == Workload::kRead) report.unit = "reads";
  report.options = options;
  report.options.streams = options.clients;
  RETURN_IF_ERROR(CheckTableIsUnused(options));
  progress(Text("making sextant_bench with ", options.rows, " rows"));
  RETURN_IF_ERROR(Execute(options, SetUpStatements(options)));
  v1::SqlService::Stub stub(rpc::ChannelToNode(options.endpoint));
  WorkloadRequests requests(options);
  SqlLoad::Hooks hooks;
  hooks.prepare = [&stub](grpc::ClientContext* context, grpc::CompletionQueue* queue) {
    return stub.PrepareAsyncSession(context, queue);
  };
  hooks.add = [&requests](uint64_t id, v1::SqlRequest* request) {
    requests.Fill(request);
    request->set_id(id);
  };
  hooks.read = [](const v1::SqlResponse& response, const SqlLoad::Hooks::Answered& answered) {
    if (!response.is_last()) return;
    answered(response.id(), ErrorOf(response), response.error().outcome() == v1::SqlError::UNKNOWN);
  };
  absl::Status status;
  {
    SqlLoad generator(std::move(hooks), options.clients, options.clients, options.rate);
    status = Measure(&generator, progress, &report);
  }
  const absl::Status dropped = Execute(options, {"DROP TABLE IF EXISTS sextant_bench"});
  RETURN_IF_ERROR(status);
  if (report.ended_early.ok()) RETURN_IF_ERROR(dropped);
  if (!dropped.ok()) progress("the table sextant_bench stays until the next run");
  return report;
}

}  // namespace sextant::cli
