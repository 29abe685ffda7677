// `sextant compare`: the log against the traditional path, on clusters of its own.
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <random>

#include "bench/generators/compare/compare.h"
#include "cli/command/context.h"
#include "cli/command/terminal.h"
#include "cli/log/interruption.h"
#include "common/base/text.h"
#include "common/rpc/flag_checks.h"

namespace sextant::cli {
namespace {

struct CompareFlags {
  CompareOptions options;
  std::string json_file;
  bool keep = false;
};

absl::Status RunCompare(const GlobalOptions& global, CompareFlags flags) {
  CompareOptions& options = flags.options;
  options.dir = global.dir + "/compare";
  if (options.followers <= options.semi_sync_acks) {
    return absl::InvalidArgumentError(
        Text("--followers ", options.followers, " with --semi-sync-acks ", options.semi_sync_acks,
             ": with the source dead, too few are left to acknowledge; give more followers"));
  }
  if (std::filesystem::exists(options.dir)) {
    return absl::FailedPreconditionError(Text(
        options.dir, " already exists: stop each cluster in it with `sextant cluster down --dir ",
        options.dir, "/NAME` and remove it, or give another --dir"));
  }
  if (options.load.seed == 0) options.load.seed = std::random_device{}();
  CatchInterruptions();
  options.load.is_interrupted = InterruptingSignal;
  std::error_code ignored;
  ProgressLine progress;
  const auto say = [&progress](const std::string& text) { progress.Show(text); };
  std::vector<PathReport> reports;
  for (const ComparePath& path : PathsToCompare(options)) {
    absl::StatusOr<PathReport> report = MeasurePath(path, options, say);
    if (InterruptingSignal() != 0) {
      if (!flags.keep) std::filesystem::remove_all(options.dir, ignored);
      return absl::CancelledError("interrupted; the clusters are stopped");
    }
    // The folder is kept after a failure, because the logs say why.
    if (!report.ok()) return WithHint(report.status(), "the nodes' logs are below " + options.dir);
    reports.push_back(*std::move(report));
  }
  progress.Clear();
  if (!flags.keep) std::filesystem::remove_all(options.dir, ignored);
  const std::string json = CompareToJson(options, reports);
  std::ofstream file(flags.json_file);
  file << json;
  file.close();
  if (!file) return absl::UnavailableError(Text("writing ", flags.json_file));
  std::cout << (global.json() ? json : CompareToText(reports) + "JSON: " + flags.json_file + "\n");
  return absl::OkStatus();
}

}  // namespace

void AddCompareCommand(args::Command* app, Cli* cli) {
  const auto flags = std::make_shared<CompareFlags>();
  const auto compare = [](const GlobalOptions& options, const CompareFlags& given) {
    return ExitCodeUnlessInterrupted(Conclude(RunCompare(options, given)));
  };
  args::Command* const verb = AddVerb(
      app, cli, "compare",
      "Runs the same load on the log and on Sextant's own binlog mode, semi-sync and asynchronous.",
      Target::kClusterInDir, compare, flags);
  flags->json_file = "compare.json";
  flags->options.load.value_bytes = 64;
  verb->preparse_callback([cli](size_t /*arguments*/) { cli->finds_cluster = false; });
  BenchOptions* load = &flags->options.load;
  rpc::AddNumber(verb, "--clients", &load->clients, "Number of concurrent commits.",
                 args::Range(1, 10000));
  rpc::AddNumber(verb, "--seconds", &load->seconds, "Seconds to measure each path.",
                 rpc::kAboveZero);
  rpc::AddNumber(verb, "--warmup", &load->warmup_seconds, "Seconds to run before measuring.",
                 rpc::kNotNegative);
  rpc::AddNumber(verb, "--rows", &load->rows, "Number of rows in the table.",
                 args::Range(1, 1'000'000'000));
  rpc::AddNumber(verb, "--value-bytes", &load->value_bytes, "Bytes written by each commit.",
                 args::Range(1, 65536));
  rpc::AddNumber(verb, "--followers", &flags->options.followers,
                 "Number of readers, and of replicas.", args::Range(1, 8));
  rpc::AddNumber(verb, "--semi-sync-acks", &flags->options.semi_sync_acks,
                 "Replicas that a commit waits for in the semi-sync run.", args::Range(1, 8));
  rpc::AddNumber(
      verb, "--failures", &flags->options.failures,
      "Number of times the writing node is killed and restarted, and killed and replaced.",
      args::Range(0, 1000));
  verb->add_option("--seed", load->seed, "Seed for keys and values [a new one].");
  verb->add_option("--json-file", flags->json_file, "File for the figures, as JSON.")
      ->capture_default_str();
  verb->add_flag("--keep", flags->keep, "Keeps the clusters' folders.");
}

}  // namespace sextant::cli
