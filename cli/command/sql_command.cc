// `sextant sql`: flags of the shell, and where its text comes from.
#include <signal.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <optional>
#include <thread>

#include "cli/command/compute_nodes.h"
#include "cli/command/context.h"
#include "cli/command/time_options.h"
#include "cli/operations/cluster/cluster.h"
#include "cli/operations/regions/region_reads.h"
#include "cli/sql/shell.h"
#include "client/session.h"
#include "common/base/status.h"
#include "common/rpc/flag_checks.h"
#include "common/run/thread.h"
#include "status/draw.h"

namespace sextant::cli {
namespace {

// A statement that starts during a failover must outlast it, also on a busy machine.
constexpr int kDefaultConnectTimeoutMs = 10'000;
constexpr int kLeastImpliedConnectMs = 3000;
constexpr int kDefaultRetryTimeoutMs = 30'000;

struct SqlFlags {
  std::vector<std::string> statements;  // -e
  std::string file;
  std::string mode;
  RunOptions run;
  std::optional<int> connect_timeout_ms;
  std::optional<int> patience_ms;
  std::string reads_from;  // empty: the writer, or the mirror of the region in --dir
  std::string node;
  uint64_t min_lsn = 0;
  bool keeps_backslashes = false;
};

client::SessionOptions SessionOptionsOf(const SqlFlags& flags) {
  client::SessionOptions options;
  options.connect_patience = absl::Milliseconds(flags.connect_timeout_ms.value_or(
      std::max(flags.patience_ms.value_or(kDefaultConnectTimeoutMs), kLeastImpliedConnectMs)));
  options.patience = absl::Milliseconds(flags.patience_ms.value_or(kDefaultRetryTimeoutMs));
  options.token = flags.min_lsn;
  options.preference =
      flags.node.empty() ? PreferenceOf(flags.reads_from) : client::Preference::kOnly;
  return options;
}

absl::Status PrintClusterStatus(const GlobalOptions& options, std::ostream& out) {
  ASSIGN_OR_RETURN(const admin::ClusterStatus cluster, ClusterOf(options)->GatherStatus());
  out << DrawCluster(cluster, StyleOfStdout());
  return cluster.refusal;
}

ShellOptions MakeShellOptions(const GlobalOptions& options, const SqlFlags& flags) {
  ShellOptions shell;
  shell.run = flags.run;
  shell.keeps_backslashes = flags.keeps_backslashes;
  shell.run.print.mode = !flags.mode.empty()          ? flags.mode
                         : options.json()             ? "json"
                         : isatty(STDOUT_FILENO) == 1 ? "table"
                                                      : "list";
  shell.print_status = [options](std::ostream& out) { return PrintClusterStatus(options, out); };
  const bool reads_in_region = flags.node.empty() && flags.reads_from != "writer";
  const std::string region = reads_in_region ? ClusterOf(options)->RegionName() : "";
  shell.run.separates_reads = !region.empty();
  shell.connect = [options, flags, region]() -> absl::StatusOr<std::unique_ptr<client::SqlCalls>> {
    if (!flags.node.empty()) {
      ASSIGN_OR_RETURN(const std::string address, AddressOfNode(options, flags.node));
      return client::Client({address}).NewCalls(SessionOptionsOf(flags));
    }
    ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, EndpointsToFollow(options));
    if (!region.empty()) return NewCallsInRegion(region, endpoints, SessionOptionsOf(flags));
    return client::Client(endpoints).NewCalls(SessionOptionsOf(flags));
  };
  return shell;
}

// Ctrl-C ends what runs (at the prompt it is a key like others: prompt.h); where that does not
// help, a second one ends the shell. A thread of its own waits for the signal: no handler could do
// either safely.
void WatchForInterrupts(Shell* shell, const sigset_t& interrupt) {
  termios terminal{};
  tcgetattr(STDIN_FILENO, &terminal);
  std::thread([shell, interrupt, terminal] {
    run::NameThisThread("signals");
    for (int signal = 0; sigwait(&interrupt, &signal) == 0;) {
      if (shell->Interrupt()) continue;
      tcsetattr(STDIN_FILENO, TCSADRAIN, &terminal);
      _exit(130);
    }
  }).detach();
}

int RunPrompt(const GlobalOptions& options, const SqlFlags& flags) {
  std::cout << "Sextant SQL shell. Statements end with a semicolon; .help lists commands, .quit "
               "leaves, Tab completes.\n";
  sigset_t interrupt;  // blocked here and in every thread to come
  sigemptyset(&interrupt);
  sigaddset(&interrupt, SIGINT);
  pthread_sigmask(SIG_BLOCK, &interrupt, nullptr);
  static Shell* const shell = new Shell(MakeShellOptions(options, flags));  // outlives the watcher
  WatchForInterrupts(shell, interrupt);
  shell->RunInteractively();
  return shell->exit_code().value_or(kExitOk);
}

int RunSql(const GlobalOptions& options, const SqlFlags& flags) {
  // Tell of a missing cluster before reading anything.
  if (const auto endpoints = ComputeEndpoints(options); !endpoints.ok()) {
    return Conclude(endpoints.status());
  }
  const bool reads_input = flags.statements.empty();
  if (reads_input && flags.file.empty() && isatty(STDIN_FILENO) == 1)
    return RunPrompt(options, flags);
  Shell shell(MakeShellOptions(options, flags));
  for (const std::string& text : flags.statements) {
    if (!shell.is_done()) shell.RunText(text);
  }
  if ((reads_input || !flags.file.empty()) && !shell.is_done()) {
    const absl::Status status = shell.RunFile(flags.file.empty() ? "-" : flags.file);
    if (!status.ok()) return Conclude(status);
  }
  std::cout.flush();
  shell.CheckForOpenTransaction();
  if (shell.exit_code().has_value()) return *shell.exit_code();
  const absl::Status result = shell.result();
  if (absl::IsUnavailable(result)) std::cerr << "hint: " << kSeeClusterStatus << "\n";
  return ExitCodeOf(result);
}

}  // namespace

void AddSqlCommand(args::Command* app, Cli* cli) {
  static SqlFlags flags;  // lives as long as the callbacks that read it
  args::Command* const noun = AddVerb(
      app, cli, "sql", "Runs SQL from -e, a file or standard input, or as a shell on a terminal.",
      Target::kDatabase, RunSql, &flags);
  noun->add_option("-e,--execute", flags.statements, "Statements to run; may be repeated.")
      ->type_name("SQL")
      ->TakeOneEachTime();
  noun->add_option("file", flags.file, "File with statements to run (-: standard input).");
  noun->add_option("--mode", flags.mode, "Output format [table on a terminal, else list].")
      ->envname("SEXTANT_MODE")
      ->check(args::IsMember(PrintModes()));
  noun->add_flag("--headers", flags.run.print.headers,
                 "Shows column names (list, csv, tabs, quote).");
  noun->add_option("--separator", flags.run.print.separator,
                   "Separator between values, also in files for .import [list: |, csv: ,].");
  noun->add_option("--nullvalue", flags.run.print.null, "Text for NULL.")->type_name("TEXT");
  noun->add_flag("--bail", flags.run.bail, "Stops a script at its first error [default].");
  noun->add_flag_function(
      "--no-bail", [](int64_t count) { flags.run.bail = count <= 0; },
      "Continues a script after an error. A transaction then commits its other statements.");
  noun->add_flag("--keep-backslashes", flags.keeps_backslashes,
                 "Runs a MySQL dump as SQLite's dialect instead of refusing it. The escapes in "
                 "its strings are stored as they are written.");
  noun->add_flag("--show-lsn", flags.run.show_lsn,
                 "Shows each statement's commit LSN on standard error.");
  AddReadsFrom(noun, &flags.reads_from,
               "Nodes that answer reads: writer, reader or any [the writer; with the --dir of "
               "a following region, its mirror]. Writes go to the writer.");
  noun->add_option("--node", flags.node, "Name of the only compute node to talk to.");
  noun->add_option("--min-lsn", flags.min_lsn,
                   "Reads nothing older than this LSN, which --show-lsn printed.");
  AddAsOf(noun, "Reads the database as of a point in time.",
          [](const backup::RestorePoint& moment) {
            flags.run.as_of_lsn = moment.lsn.value();
            flags.run.as_of_time_us = moment.time_us;
          });
  noun->add_option(
          "--retry-timeout-ms,--patience-ms", flags.patience_ms,
          "Timeout for finding a new writer and retrying statements that are safe to repeat.")
      ->check(rpc::kNotNegative)
      ->default_str(std::to_string(kDefaultRetryTimeoutMs));
  noun->add_option("--timeout-ms", flags.run.timeout_ms,
                   "Time limit of a commit; 0: the server's default.")
      ->envname("SEXTANT_TIMEOUT_MS")
      ->capture_default_str();
  noun->add_option(
          "--connect-timeout-ms", flags.connect_timeout_ms,
          "Time limit for the first connection. --retry-timeout-ms sets it too, to 3000 or more.")
      ->default_str(std::to_string(kDefaultConnectTimeoutMs));
}

}  // namespace sextant::cli
