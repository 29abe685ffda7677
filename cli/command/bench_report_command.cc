// `sextant bench report`: its flags, its temporary cluster and its files.
#include <sys/utsname.h>

#include <filesystem>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <thread>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "bench/generators/quorum_report.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/context.h"
#include "cli/command/shell_word.h"
#include "cli/command/terminal.h"
#include "cli/log/interruption.h"
#include "cli/operations/databases/scratch_volume.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/json/json_text.h"
#include "common/rpc/flag_checks.h"
#include "common/rpc/flags.h"
#include "common/run/process_limits.h"
#include "fault/operations/command_line.h"
#include "local-cluster/end_on_signal.h"
#include "local-cluster/launch_command.h"
#include "local-cluster/zone_latencies.h"
#include "status/report/page.h"

namespace sextant::cli {
namespace {

// The full hold is three times the default --retain-s.
constexpr double kFullStepSeconds = 4, kFullHoldSeconds = 180;
constexpr double kShortStepSeconds = 1, kShortHoldSeconds = 12;
constexpr uint64_t kLargestReportBytes = 64 << 20;

struct ReportFlags {
  QuorumPlan plan{.load = {.clients = 0, .value_bytes = 256}};
  bool is_short = false;
  bool has_cluster = false;  // the flags or the environment name one
  std::vector<std::string> zone_latencies;
  std::string compare, to;
};

// The variables that configure the servers of a temporary cluster, as a shell would set them.
std::vector<std::string> ServerVariables() {
  std::vector<std::string> variables;
  for (char** each = environ; *each != nullptr; ++each) {
    const std::pair<std::string, std::string> set = absl::StrSplit(*each, absl::MaxSplits('=', 1));
    const auto names = [&set](const char* word) {
      return set.first.find(word) != std::string::npos;
    };
    const bool is_private = names("LOGIN") || names("TOKEN") || names("KEY") || names("PASS");
    if (set.first.starts_with("SEXTANT_") && !is_private) {
      variables.push_back(Text(set.first, "=", ShellWord(set.second)));
    }
  }
  return variables;
}

// It names the held rate, which another run might choose differently.
std::string CommandThatRepeats(const GlobalOptions& options, const ReportFlags& flags,
                               double rate) {
  std::vector<std::string> words;
  if (!flags.has_cluster) words = ServerVariables();
  words.emplace_back(flags.is_short ? "sextant bench report --short" : "sextant bench report");
  const auto add = [&words](const char* flag, const std::string& value) {
    if (!value.empty()) words.push_back(Text(flag, " ", ShellWord(value)));
  };
  if (flags.has_cluster && !options.has_given_endpoints()) {
    add("--dir", options.dir);
  } else {
    add("--endpoints", absl::StrJoin(options.endpoints, ","));
  }
  add("--database", options.database);
  add("--zone-latency", absl::StrJoin(flags.zone_latencies, ","));
  if (flags.plan.load.clients > 0) add("--clients", Text(flags.plan.load.clients));
  add("--value-bytes", Text(flags.plan.load.value_bytes));
  add("--step", Text(flags.plan.step_seconds));
  add("--hold", Text(flags.plan.hold_seconds));
  add("--rate", Text(rate));
  return absl::StrJoin(words, " ");
}

RunSetting SettingOfThisMachine() {
  utsname system{};
  uname(&system);
  RunSetting setting{
      .started = absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", absl::Now(), absl::UTCTimeZone()),
      .version = rpc::VersionLine("sextant"),
      .cpu = system.machine,
      .kernel = Text(system.sysname, " ", system.release),
      .cores = run::ProcessorLimit(),
      .memory_bytes = run::MemoryLimit()};
  for (const absl::string_view line :
       absl::StrSplit(file::Read("/proc/cpuinfo").value_or(""), '\n')) {
    const std::pair<std::string, std::string> field =
        absl::StrSplit(line, absl::MaxSplits(": ", 1));
    if (field.first.starts_with("model name")) setting.cpu = field.second;
  }
  return setting;
}

absl::StatusOr<QuorumRun> RunOnOwnCluster(const GlobalOptions& options, QuorumPlan plan,
                                          const BenchProgress& progress) {
  CatchInterruptions();
  plan.load.is_interrupted = InterruptingSignal;
  if (options.endpoints.empty()) plan.floor_folder = options.dir;
  absl::StatusOr<QuorumRun> run;
  const auto work = [&](const GlobalOptions& volume, auto guard_lsn) -> absl::Status {
    ASSIGN_OR_RETURN(const std::vector<ComputeNodeAnswer> nodes, AskAllComputeNodes(volume));
    for (const ComputeNodeAnswer& node : nodes) plan.endpoints.push_back(node.address);
    plan.load.guard_lsn = guard_lsn;
    run = RunQuorumBench(plan, progress);
    return run.status();
  };
  RETURN_IF_ERROR(WithScratchVolume(options, work));
  return run;
}

// The cluster's folder stays after a failure, because its logs say why.
absl::StatusOr<QuorumRun> RunOnTemporaryCluster(const ReportFlags& flags, RunSetting* setting,
                                                const BenchProgress& progress) {
  ASSIGN_OR_RETURN(const Binaries binaries, FindBinaries());
  const std::string program = std::filesystem::absolute(binaries.folder + "/sextant");
  std::string folder = std::filesystem::absolute(flags.to + "/cluster-XXXXXX");
  if (mkdtemp(folder.data()) == nullptr) return file::Error("create a folder in", flags.to, errno);
  const auto take_down = [&] {
    return fault::CommandLine(program, folder, absl::Minutes(1)).Run({"cluster", "kill", "all"});
  };
  fault::CommandLine sextant(program, folder, absl::Minutes(2));
  const EndOnSignal end_on_signal([&](int /*signal*/) {
    sextant.End();
    std::error_code ignored;
    if (take_down().ok()) std::filesystem::remove_all(folder, ignored);
    rmdir(flags.to.c_str());  // only if it is empty
  });
  setting->flags = ServerVariables();
  if (flags.is_short && std::getenv("SEXTANT_RETAIN_S") == nullptr) {
    sextant.Export(setting->flags.emplace_back("SEXTANT_RETAIN_S=3"));
  }
  fault::Words up = {"cluster", "up", "--readers", "0"};
  for (const std::string& latency : flags.zone_latencies) up.push_back("--zone-latency=" + latency);
  setting->flags.push_back(absl::StrJoin(up, " "));
  progress("starting a temporary cluster");
  absl::StatusOr<QuorumRun> run = [&]() -> absl::StatusOr<QuorumRun> {
    RETURN_IF_ERROR(sextant.Run(up));
    QuorumPlan plan = flags.plan;
    ASSIGN_OR_RETURN(plan.endpoints, ComputeEndpoints({.dir = folder + "/sextant-data"}));
    plan.floor_folder = folder;
    plan.change_zone = [&](const std::string& verb) {
      return sextant.Run({"cluster", verb, kOutageZone});
    };
    return RunQuorumBench(plan, progress);
  }();
  const absl::Status down = take_down();
  if (!run.ok()) return WithHint(run.status(), "the nodes' logs are below " + folder);
  RETURN_IF_ERROR(down);
  std::error_code ignored;
  std::filesystem::remove_all(folder, ignored);
  return run;
}

absl::StatusOr<nlohmann::ordered_json> ReadEarlierRun(std::string path) {
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) path += "/report.json";
  const uint64_t bytes = std::filesystem::file_size(path, error);
  if (error) return absl::InvalidArgumentError(Text("--compare ", path, ": ", error.message()));
  if (bytes > kLargestReportBytes) {
    return absl::InvalidArgumentError(Text("--compare ", path, ": no report has more than 64 MiB"));
  }
  ASSIGN_OR_RETURN(const std::string text, file::Read(path));
  absl::StatusOr<nlohmann::ordered_json> earlier = ParseQuorumJson(text);
  if (earlier.ok()) return earlier;
  return absl::InvalidArgumentError(Text("--compare ", path, ": ", earlier.status().message()));
}

// Fills in what the flags leave open, and creates the report's folder.
absl::Status CompleteFlags(ReportFlags* flags) {
  if (flags->has_cluster && !flags->zone_latencies.empty()) {
    return absl::InvalidArgumentError(
        "--zone-latency is for a temporary cluster: leave out --dir and --endpoints, also in the "
        "environment, or give it to `sextant cluster up`");
  }
  if (!flags->zone_latencies.empty()) {
    RETURN_IF_ERROR(ParseZoneLatencies(flags->zone_latencies, "").status());
  }
  QuorumPlan& plan = flags->plan;
  const bool is_short = flags->is_short;
  if (plan.step_seconds == 0) plan.step_seconds = is_short ? kShortStepSeconds : kFullStepSeconds;
  if (plan.hold_seconds == 0) plan.hold_seconds = is_short ? kShortHoldSeconds : kFullHoldSeconds;
  std::error_code error;
  if (flags->to.empty()) flags->to = report::NewFolderName();
  std::filesystem::create_directories(flags->to, error);
  return error ? file::Error("create", flags->to, error.value()) : absl::OkStatus();
}

absl::Status RunBenchReport(const GlobalOptions& options, ReportFlags flags) {
  nlohmann::ordered_json runs = nlohmann::ordered_json::array({nullptr});
  if (!flags.compare.empty()) {
    ASSIGN_OR_RETURN(runs[1], ReadEarlierRun(flags.compare));
    if (flags.plan.hold_rate == 0) flags.plan.hold_rate = runs[1]["steady"]["rate"];
  }
  RETURN_IF_ERROR(CompleteFlags(&flags));
  RunSetting setting = SettingOfThisMachine();
  setting.is_temporary = !flags.has_cluster;
  ProgressLine line;
  const BenchProgress progress = [&line](const std::string& text) { line.Show(text); };
  const absl::StatusOr<QuorumRun> run = flags.has_cluster
                                            ? RunOnOwnCluster(options, flags.plan, progress)
                                            : RunOnTemporaryCluster(flags, &setting, progress);
  line.Clear();
  if (!run.ok()) {
    rmdir(flags.to.c_str());  // only if it is empty
    return run.status();
  }
  setting.command = CommandThatRepeats(options, flags, run->steady.options.rate);
  runs[0] = QuorumJson(*run, setting);
  RETURN_IF_ERROR(
      file::WriteAtomically(flags.to + "/report.json", JsonText(runs[0]) + "\n", file::kPublic));
  RETURN_IF_ERROR(file::WriteAtomically(
      flags.to + "/latency.hgrm", PercentileDistribution(run->steady.latency_ns), file::kPublic));
  RETURN_IF_ERROR(report::WritePage(flags.to + "/report.html", "bench.js", runs));
  for (const std::string& warning : QuorumWarnings(*run)) std::cerr << "note: " << warning << "\n";
  if (!run->IsCollecting()) {
    std::cerr
        << "note: no collection of the log was seen while the held step was measured; for the "
           "steady state, give a higher --rate, or a --hold of at least three times the "
           "cluster's --retain-s (180 by default)\n";
  }
  const std::string faults = report::FaultLines(run->marks, flags.plan.hold_seconds);
  if (!faults.empty()) std::cerr << "note: the held step met faults\n" << faults;
  if (IsBehind(run->steady)) std::cerr << "note: the cluster fell behind the held rate\n";
  return PrintResult(options, runs[0],
                     Text(QuorumText(*run), "\nreport: ", flags.to, "/report.html\n"));
}

}  // namespace

void AddBenchReportVerb(args::Command* noun, Cli* cli) {
  auto flags = std::make_shared<ReportFlags>();
  const auto report = [](const GlobalOptions& options, const ReportFlags& given) {
    return ExitCodeUnlessInterrupted(Conclude(RunBenchReport(options, given)));
  };
  args::Command* verb = AddVerb(
      noun, cli, "report",
      "Measures quorum writes under rising load, in the steady state and while a zone is killed, "
      "and writes an HTML page. It starts a temporary cluster, unless --dir, --endpoints or "
      "--database names one, in which it kills nothing.",
      Target::kDatabase, report, flags);
  verb->final_callback([=] {
    for (const char* name : {"--dir", "--endpoints", "--database"}) {
      flags->has_cluster |= verb->get_option(name)->count() > 0;
    }
    cli->finds_cluster = flags->has_cluster;
  });
  verb->get_option("--dir")->default_str("");
  verb->add_flag("--short", flags->is_short,
                 "Takes about a minute instead of eight. A temporary cluster then collects its log "
                 "after three seconds.");
  verb->add_option("--to", flags->to, "Folder for the report [./sextant-report-N, a new one].")
      ->type_name("DIR");
  verb->add_option("--compare", flags->compare,
                   "The report.json of an earlier run, which the page then draws too.")
      ->type_name("FILE");
  verb->add_option("--zone-latency", flags->zone_latencies,
                   "Round-trip time that a relay adds between the zones of a temporary cluster: "
                   "1ms for all, az3=10ms for one slow zone.")
      ->delimiter(',')
      ->type_name("[ZONE=]TIME,...");
  QuorumPlan& plan = flags->plan;
  verb->add_option("--rate", plan.hold_rate,
                   "Commits per second of the held step [that of --compare, or the highest step "
                   "within 0.4 of the highest rate].")
      ->check(args::Range(1, 10'000'000));
  verb->add_option("--step", plan.step_seconds, "Seconds of each step [4; with --short, 1].")
      ->check(args::Range(1, 600));
  verb->add_option("--hold", plan.hold_seconds,
                   "Seconds of the held step, whose last third is measured. The highest step is "
                   "confirmed for two thirds of it, up to 120 [180; with --short, 12].")
      ->check(args::Range(3, 86'400));
  verb->add_option("--clients", plan.load.clients,
                   "Largest number of commits in flight [those of one second, at least 256].")
      ->check(args::Range(1, 100000));
  rpc::AddNumber(verb, "--value-bytes", &plan.load.value_bytes, "Bytes written by each commit.",
                 args::Range(1, 65536));
}

}  // namespace sextant::cli
