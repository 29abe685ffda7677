// Shell: `sextant sql`, in the manner of the sqlite3 shell. Reads text, runs statements and dot
// commands.
#pragma once

#include <functional>
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "cli/sql/line_reader.h"
#include "cli/sql/output_file.h"
#include "cli/sql/pager.h"
#include "cli/sql/parameters.h"
#include "cli/sql/statement_runner.h"
#include "cli/sql/statement_splitter.h"
#include "cli/sql/virtual_table_loader.h"

namespace sextant::cli {

struct ShellOptions {
  RunOptions run;
  StatementRunner::Connect connect;
  std::function<absl::Status(std::ostream&)> print_status;  // for .status
  std::ostream* out = &std::cout;
  std::ostream* err = &std::cerr;
  bool keeps_backslashes = false;  // runs a MySQL dump, and takes its strings as they are written
};

// What .echo, .eqp and .changes set.
struct ShellSettings {
  bool echoes = false;
  enum class Plans { kOff, kOn, kFull } plans = Plans::kOff;
  bool shows_changes = false;
};

class Shell {
 public:
  explicit Shell(ShellOptions options);

  // Runs everything in `text`, as given with -e.
  void RunText(const std::string& text);
  // Runs a file, or standard input for "-". Shows progress on standard error if that is a terminal.
  absl::Status RunFile(const std::string& path);
  // Prompts until .quit or the end of the input.
  void RunInteractively();

  // After all input. Fails if its end undoes changes, as that of a cut dump does.
  void CheckForOpenTransaction();
  // How it went: OK or the worst error.
  absl::Status result() const;
  // What .exit was given.
  std::optional<int> exit_code() const { return exit_code_; }
  // Ends what runs. False: it was already told to, and goes on. From any thread.
  bool Interrupt();
  bool is_done() const { return is_quit_ || runner_.is_stopped(); }

  // --- for dot commands
  RunOptions& run_options() { return options_.run; }
  StatementRunner& runner() { return runner_; }
  std::ostream& out() { return file_out_ ? file_out_->stream() : *options_.out; }
  std::ostream& err() { return *options_.err; }
  absl::Status PrintStatus() { return options_.print_status(out()); }
  // Sends output to a file or a command (OutputFile) from now on; back to standard output for an
  // empty name.
  absl::Status SetOutput(const std::string& name);
  // The same for the next statement or dot command alone.
  absl::Status SetOutputOnce(const std::string& name);
  // Runs a statement, in order with what was queued before. `place` is for messages.
  void QueueStatement(const std::string& sql, const std::string& place);
  Parameters& parameters() { return parameters_; }
  ShellSettings& settings() { return settings_; }
  PagedOutput* pager() { return pager_.get(); }  // at the prompt alone
  void Quit(std::optional<int> exit_code = std::nullopt);
  // Prints a line on the error stream, without failing.
  void Warn(const std::string& line) { err() << line << std::endl; }
  void Fail(const std::string& message);

 private:
  // One line, with its line end if it has one.
  void TakeLine(const std::string& line, bool names_lines);
  // Text up to and including an LF. A CR outside quotes ends a line too, until a line shows that
  // the input ends its lines with LF: a dump may have a CR in a comment, and SQLite reads on there.
  void TakeInput(const std::string& text, bool names_lines, bool* may_end_in_cr);
  void RunReader(LineReader* reader, uint64_t total_bytes);
  void Send(const std::string& sql, const std::string& place);
  void TakeStatement(const Statement& statement, bool names_lines);
  void EndOutputOnce();
  void FinishInput(bool names_lines);
  void ExplainFirst(const Statement& statement);
  void ShowChanges();
  // Whether no statement is open after these lines.
  bool EndsStatement(const std::string& lines) const;
  // A line without what other systems put at its end.
  std::string AsSql(const std::string& line) const;
  void UsePager();

  ShellOptions options_;
  std::unique_ptr<PagedOutput> pager_;
  std::unique_ptr<std::ostream> paged_out_;
  std::unique_ptr<OutputFile> file_out_;
  StatementRunner runner_;
  StatementSplitter splitter_;
  VirtualTableLoader virtual_tables_;
  Parameters parameters_;
  bool is_output_once_ = false;
  ShellSettings settings_;
  std::string input_ = "FILE";  // its name, for messages
  bool has_changes_ = false;    // since the last BEGIN
  bool is_interactive_ = false;
  bool is_quit_ = false;
  bool has_dot_error_ = false;
  std::optional<int> exit_code_;
};

}  // namespace sextant::cli
