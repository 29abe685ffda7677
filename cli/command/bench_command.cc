// `sextant bench log|records|sql`: flags and output of the cluster benchmarks.
#include <functional>
#include <iostream>
#include <memory>
#include <random>

#include "bench/generators/bench.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/context.h"
#include "cli/command/terminal.h"
#include "cli/log/interruption.h"
#include "cli/operations/databases/scratch_volume.h"
#include "client/directory.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/rpc/database_address.h"
#include "common/rpc/flag_checks.h"
#include "common/rpc/status_wire.h"
#include "common/run/clock.h"

namespace sextant::cli {
namespace {

using RunBench = absl::StatusOr<BenchReport> (*)(const BenchOptions&, const BenchProgress&);

// In a following region, the mirror answers a workload that only reads.
absl::Status ChooseBenchEndpoint(const GlobalOptions& options, BenchOptions* bench) {
  ASSIGN_OR_RETURN(const WriterAnswer leader, AskWriter(options));
  const bool is_mirror = rpc::RoleOf(leader.status) == RoleKind::kMirror;
  bench->endpoint = leader.address;
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, EndpointsToFollow(options));
  bench->database_addresses = rpc::DatabaseAddressesIn(endpoints);
  bench->follows_writer = !is_mirror || bench->workload != Workload::kRead;
  if (!is_mirror || !bench->follows_writer) return absl::OkStatus();
  std::cerr << "note: region " << leader.status.region()
            << " is not the primary: this workload runs in the primary region\n";
  client::Directory directory({leader.address}, run::Random64());
  ASSIGN_OR_RETURN(bench->endpoint, directory.FindWriter(absl::Seconds(10)));
  return absl::OkStatus();
}

absl::Status PrintBenchmark(RunBench run, const GlobalOptions& options, bool as_json,
                            BenchOptions bench) {
  RETURN_IF_ERROR(WithHint(ChooseBenchEndpoint(options, &bench), kSeeClusterStatus));
  bench.reports_part = true;
  if (bench.seed == 0) bench.seed = std::random_device{}();
  ProgressLine progress;
  ASSIGN_OR_RETURN(const BenchReport report,
                   run(bench, [&progress](const std::string& text) { progress.Show(text); }));
  progress.Clear();
  std::cout << (as_json ? ReportToJson(report) : ReportToText(report));
  return ErrorAbout("the run ended early", report.ended_early);
}

int Benchmark(RunBench run, const GlobalOptions& options, BenchOptions bench) {
  CatchInterruptions();
  bench.is_interrupted = InterruptingSignal;
  const auto work = [&](const GlobalOptions& database, std::optional<uint64_t> guard_lsn) {
    bench.guard_lsn = guard_lsn;
    return PrintBenchmark(run, database, options.json(), bench);
  };
  return ExitCodeUnlessInterrupted(
      Conclude(run == RunLogBench ? WithScratchVolume(options, work) : work(options, {})));
}

void AddBench(args::Command* noun, Cli* cli, const char* name, const char* help, RunBench run,
              uint32_t value_bytes) {
  auto flags = std::make_shared<BenchOptions>();
  flags->value_bytes = value_bytes;
  args::Command* verb =
      AddVerb(noun, cli, name, help, Target::kDatabase, std::bind_front(Benchmark, run), flags);
  rpc::AddNumber(verb, "--clients", &flags->clients, "Number of concurrent requests.",
                 args::Range(1, 100000));
  rpc::AddNumber(verb, "--seconds", &flags->seconds, "Seconds to measure.", rpc::kAboveZero);
  rpc::AddNumber(verb, "--warmup", &flags->warmup_seconds, "Seconds to run before measuring.",
                 rpc::kNotNegative);
  rpc::AddNumber(verb, "--value-bytes", &flags->value_bytes, "Bytes written by each commit.",
                 args::Range(1, 65536));
  verb->add_option("--timeout-ms", flags->timeout_ms, "Time limit of each commit.")
      ->capture_default_str();
  rpc::AddNumber(verb, "--rate", &flags->rate,
                 "Requests per second of all clients together; 0: as fast as possible.",
                 rpc::kNotNegative);
  verb->add_option("--seed", flags->seed, "Seed for pages, keys and values [a new one].");
  if (std::string(name) == "records") {
    verb->add_option("--streams", flags->streams, "Number of logs that the clients share [1].")
        ->check(args::Range(0, 1000));
    verb->add_flag("--shared", flags->is_shared, "Makes the streams producers of one shared log.");
  } else if (std::string(name) == "log") {
    verb->add_option("--streams", flags->streams, "Number of streams that the clients share [1].")
        ->check(args::Range(0, 100000));
    rpc::AddNumber(verb, "--pages", &flags->pages, "Largest number of pages to edit.",
                   rpc::kAboveZero);
  } else {
    rpc::AddNumber(verb, "--rows", &flags->rows, "Number of rows in the table.",
                   args::Range(1, 1'000'000'000));
    verb->add_option_function<std::string>(
            "--workload", [flags](const std::string& name) { flags->workload = *WorkloadOf(name); },
            "Transaction that every request runs.")
        ->check(args::IsMember(WorkloadNames()))
        ->default_str("upsert");
  }
}

}  // namespace

void AddBenchCommands(args::Command* app, Cli* cli) {
  args::Command* noun = AddNoun(app, "bench", "Measures a cluster under load.");
  AddBenchReportVerb(noun, cli);
  AddBench(noun, cli, "log", "Appends random page edits to a database of its own (VolumeService).",
           RunLogBench, 256);
  AddBench(noun, cli, "records", "Appends records in order to logs of its own in a raw volume.",
           RunRecordBench, 256);
  AddBench(noun, cli, "sql", "Runs transactions on a table of its own, through the client library.",
           RunSqlBench, 64);
}

}  // namespace sextant::cli
