// The shell's three sources of text: -e, files, the prompt.
#include "cli/sql/shell.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "cli/sql/completion.h"
#include "cli/sql/dot_commands.h"
#include "cli/sql/dump_writer.h"
#include "cli/sql/mysql_dump.h"
#include "cli/sql/prompt.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "sql/text/statement_kind.h"
#include "status/progress_meter.h"

namespace sextant::cli {
namespace {

// Whether a line is a command of the shell. Those that people bring along from other shells, which
// no statement begins with, become ours.
bool IsCommand(std::string* line) {
  const std::string word(absl::StripAsciiWhitespace(
      absl::StripSuffix(absl::StripTrailingAsciiWhitespace(*line), ";")));
  if (absl::EqualsIgnoreCase(word, "exit") || absl::EqualsIgnoreCase(word, "quit") ||
      word == "\\q") {
    *line = ".quit";
  } else if (absl::EqualsIgnoreCase(word, "help") || word == "\\?" || word == "\\h") {
    *line = ".help";
  }
  return absl::StartsWith(absl::StripLeadingAsciiWhitespace(*line), ".");
}

// `go` or a slash alone on a line ends a statement, as in the scripts of other databases.
bool IsTerminator(const std::string& line) {
  const std::string word(absl::StripAsciiWhitespace(line));
  return word == "/" || absl::EqualsIgnoreCase(word, "go");
}

// A server has no memory to give away: the database is in a temporary file, and private all the
// same.
void UsePrivateDatabase(std::string* attach) {
  constexpr std::string_view kMemory = ":memory:";
  if (const size_t at = attach->find(kMemory); at != std::string::npos) {
    attach->erase(at, kMemory.size());
  }
}

}  // namespace

Shell::Shell(ShellOptions options)
    : options_(std::move(options)),
      runner_(options_.connect, &options_.run, options_.out, options_.err) {}

void Shell::Send(const std::string& sql, const std::string& place) {
  if (!IsUtf8(sql)) {
    return Fail(Text(place, place.empty() ? "" : ": ", "the statement ", HowToConvert(input_),
                     "; single bytes are written as x'...'"));
  }
  const sql::StatementKind kind = sql::Classify(sql);
  has_changes_ = kind.verb != sql::Verb::kBegin && (has_changes_ || kind.may_change);
  QueuedStatement queued;
  queued.sql.set_sql(sql);
  queued.place = place;
  if (kind.verb == sql::Verb::kAttach) UsePrivateDatabase(queued.sql.mutable_sql());
  if (kind.verb != sql::Verb::kCreate) {  // what CREATE keeps in the schema takes no parameters
    BindUnicodeTexts(&queued.sql);
    BindLongLiterals(&queued.sql);
  }
  parameters_.Bind(&queued.sql);
  runner_.Add(std::move(queued));
}

void Shell::QueueStatement(const std::string& sql, const std::string& place) {
  const absl::Status status = virtual_tables_.Feed(
      sql, [this, place](const std::string& instead) { Send(instead, place); });
  if (status.ok()) return;
  Fail(Text(place, place.empty() ? "" : ": ", View(status.message())));
}

// The plan of a statement that is wrong is not missed: its error follows.
void Shell::ExplainFirst(const Statement& statement) {
  using Plans = ShellSettings::Plans;
  if (settings_.plans == Plans::kOff || sql::Classify(statement.text).verb == sql::Verb::kExplain)
    return;
  for (const char* verb : {"EXPLAIN QUERY PLAN ", "EXPLAIN "}) {
    if (settings_.plans == Plans::kOn && std::strcmp(verb, "EXPLAIN ") == 0) break;
    QueuedStatement plan;
    plan.sql.set_sql(verb + statement.text);
    plan.take_apart = [](const v1::SqlStatement&) { return std::vector<QueuedStatement>(); };
    parameters_.Bind(&plan.sql);
    runner_.Add(std::move(plan));
  }
}

void Shell::ShowChanges() {
  runner_
      .Query("SELECT changes(), total_changes()", {},
             [this](const v1::Row& row) {
               out() << "changes: " << row.values(0).integer()
                     << "   total_changes: " << row.values(1).integer() << "\n";
             })
      .IgnoreError();
}

void Shell::TakeStatement(const Statement& statement, bool names_lines) {
  if (settings_.echoes) out() << statement.text << "\n";
  ExplainFirst(statement);
  QueueStatement(statement.text, names_lines ? Text("near line ", statement.line) : "");
  if (settings_.shows_changes) ShowChanges();
  if (is_output_once_) EndOutputOnce();
}

void Shell::TakeLine(const std::string& line, bool names_lines) {
  if (!splitter_.IsInsideStatement()) {
    const std::string text(absl::StripLeadingAsciiWhitespace(line));
    if (text.starts_with('.')) {
      runner_.Flush();
      if (is_done()) return;
      const bool was_once = is_output_once_;
      if (settings_.echoes) out() << line << (line.ends_with('\n') ? "" : "\n");
      RunDotCommand(this, text);
      if (was_once) EndOutputOnce();
    }
    if (text.starts_with('.') || line.starts_with('#')) {  // a comment
      splitter_.Feed("\n");                                // it counts as a line
      return;
    }
  }
  splitter_.Feed(AsSql(line));
  while (const std::optional<Statement> statement = splitter_.Next()) {
    TakeStatement(*statement, names_lines);
  }
}

void Shell::TakeInput(const std::string& text, bool names_lines, bool* may_end_in_cr) {
  size_t start = 0;
  bool has_cr_end = false;
  while (*may_end_in_cr && !is_done()) {
    const size_t cr = text.find('\r', start);
    if (cr == std::string::npos || text[cr + 1] == '\n') break;
    const int lines = splitter_.lines();
    TakeLine(text.substr(start, cr - start), names_lines);
    start = cr + 1;
    const bool is_data = splitter_.IsInsideQuotes();
    has_cr_end |= !is_data;
    if (splitter_.lines() == lines) splitter_.Feed(is_data ? "\r" : "\n");
  }
  *may_end_in_cr = has_cr_end;
  if (!is_done() && start < text.size()) TakeLine(text.substr(start), names_lines);
}

void Shell::FinishInput(bool names_lines) {
  if (const std::optional<Statement> rest = splitter_.Rest()) TakeStatement(*rest, names_lines);
  virtual_tables_.Flush();
  runner_.Flush();
  splitter_ = StatementSplitter();
}

void Shell::RunText(const std::string& text) {
  size_t start = 0;
  bool may_end_in_cr = true;
  while (start < text.size() && !is_done()) {
    const size_t end = text.find('\n', start);
    const size_t next = end == std::string::npos ? text.size() : end + 1;
    TakeInput(text.substr(start, next - start), /*names_lines=*/false, &may_end_in_cr);
    start = next;
  }
  FinishInput(/*names_lines=*/false);
}

void Shell::RunReader(LineReader* reader, uint64_t total_bytes) {
  // A file inside a file (.read) has lines of its own.
  StatementSplitter outer = std::exchange(splitter_, {});
  const bool was_typed = std::exchange(options_.run.is_typed, false);
  ProgressMeter meter(total_bytes);
  runner_.set_on_progress([&](const RunCounters& counters) {
    if (pager_ != nullptr && pager_->is_paging()) return;
    meter.Show(counters.statements, reader->bytes_read());
  });
  std::string line;
  bool may_end_in_cr = true;
  while (!is_done() && reader->Next(&line)) {
    const bool is_between_statements = !splitter_.IsInsideStatement();
    if (is_between_statements && !options_.keeps_backslashes && MarksMysqlDump(line)) {
      Fail(Text(
          input_,
          " is a MySQL dump, and this shell reads SQLite's dialect. Load it with `mariadb "
          "--host HOST --port PORT DATABASE < FILE`; `sextant database list` shows the address"));
      break;
    }
    TakeInput(line, /*names_lines=*/true, &may_end_in_cr);
    if (is_between_statements && line.starts_with(kEndOfFailedDump)) {
      Fail(Text(input_, " is incomplete, because .dump failed while writing it: dump again"));
    }
    // Whoever writes to us may wait for an answer before writing on.
    if (!reader->HasMoreNow()) runner_.Flush();
  }
  if (!reader->status().ok()) splitter_ = StatementSplitter();  // half a statement is none
  FinishInput(/*names_lines=*/true);
  runner_.set_on_progress(nullptr);
  splitter_ = std::move(outer);
  options_.run.is_typed = was_typed;
}

absl::Status Shell::RunFile(const std::string& path) {
  const int fd = path == "-" ? STDIN_FILENO : open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) {
    const bool may_be_sql = path.find(' ') != std::string::npos;
    return absl::NotFoundError(
        Text("cannot open ", path, ": ", std::strerror(errno),
             may_be_sql ? "; to run SQL from here: sextant sql -e \"...\"" : ""));
  }
  struct stat info {};
  const bool is_file = fstat(fd, &info) == 0 && S_ISREG(info.st_mode);
  if (S_ISDIR(info.st_mode)) return absl::InvalidArgumentError(Text(path, " is a folder"));
  const std::string outer = std::exchange(input_, path == "-" ? "standard input" : path);
  LineReader reader(fd, input_);
  RunReader(&reader, is_file ? static_cast<uint64_t>(info.st_size) : 0);
  input_ = outer;
  if (path != "-") close(fd);
  return reader.status();
}

bool Shell::EndsStatement(const std::string& lines) const {
  StatementSplitter after = splitter_;
  after.Feed(lines);
  return !after.IsInsideStatement();
}

std::string Shell::AsSql(const std::string& line) const {
  if (IsTerminator(line) && EndsStatement(";")) return ";\n";
  return absl::EndsWith(line, "\r\n") ? line.substr(0, line.size() - 2) + "\n" : line;
}

void Shell::UsePager() {
  options_.out->flush();
  pager_ = std::make_unique<PagedOutput>(DefaultPager());
  paged_out_ = std::make_unique<std::ostream>(pager_.get());
  options_.out = paged_out_.get();
  runner_.set_out(options_.out);
}

void Shell::RunInteractively() {
  is_interactive_ = options_.run.is_typed = true;
  UsePager();
  options_.run.print.is_at_prompt = true;
  Prompt prompt([this](std::string_view line) {
    runner_.Resume();
    return WordsFor(this, line);
  });
  std::string statement;  // as typed so far, for the history
  std::string line;
  while (!is_quit_) {
    const char* text = splitter_.IsInsideStatement() ? "    ...> "
                       : runner_.in_transaction()    ? "sextant*> "
                                                     : "sextant> ";
    const Prompt::Input input = prompt.ReadLine(text, &line);
    if (input == Prompt::Input::kEnd) break;
    if (input == Prompt::Input::kInterrupted) {
      splitter_ = StatementSplitter();
      statement.clear();
      continue;
    }
    statement += (statement.empty() ? "" : "\n") + line;
    const bool is_command = !splitter_.IsInsideStatement() && IsCommand(&line);
    if (is_command || EndsStatement(AsSql(line + "\n"))) {
      if (!absl::StripAsciiWhitespace(statement).empty()) prompt.Remember(statement);
      statement.clear();
    }
    runner_.Resume();
    TakeLine(line + "\n", /*names_lines=*/false);
    virtual_tables_.Flush();
    runner_.Flush();
  }
  out().flush();
}

absl::Status Shell::SetOutputOnce(const std::string& name) {
  RETURN_IF_ERROR(SetOutput(name));
  is_output_once_ = true;
  return absl::OkStatus();
}

void Shell::EndOutputOnce() {
  runner_.Flush();
  is_output_once_ = false;
  if (const absl::Status status = SetOutput(""); !status.ok()) {
    Fail(std::string(View(status.message())));
  }
}

absl::Status Shell::SetOutput(const std::string& name) {
  std::unique_ptr<OutputFile> file;
  out().flush();
  if (!name.empty() && name != "stdout") {
    ASSIGN_OR_RETURN(file, OutputFile::Open(name));
  }
  const std::unique_ptr<OutputFile> last = std::exchange(file_out_, std::move(file));
  runner_.set_out(&out());
  options_.run.print.is_at_prompt = is_interactive_ && file_out_ == nullptr;
  return last == nullptr ? absl::OkStatus() : last->Close();
}

void Shell::Quit(std::optional<int> exit_code) {
  is_quit_ = true;
  exit_code_ = exit_code;
}

// While a pager has the screen, Ctrl-C is a key of its own, and may come any number of times.
bool Shell::Interrupt() {
  const bool is_first = runner_.Interrupt();
  return is_first || (pager_ != nullptr && pager_->is_paging());
}

void Shell::CheckForOpenTransaction() {
  if (runner_.is_stopped() || !runner_.in_transaction() || !has_changes_) return;
  // If this fails, the session is lost, and the transaction with it.
  runner_.Query("ROLLBACK").IgnoreError();
  Fail(
      "the input ended inside a transaction, which is rolled back. If it is a dump, its end is "
      "missing; otherwise end the script with COMMIT or ROLLBACK");
}

void Shell::Fail(const std::string& message) {
  runner_.Flush();
  err() << "Error: " << message << std::endl;
  has_dot_error_ = true;
  runner_.NoteError();
}

absl::Status Shell::result() const {
  if (is_interactive_) return absl::OkStatus();
  if (runner_.worst().ok() && has_dot_error_) return absl::UnknownError("a dot command failed");
  return runner_.worst();
}

}  // namespace sextant::cli
