// The table of dot commands, and those that take a few lines.
#include "cli/sql/dot_commands.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "cli/sql/shell.h"
#include "cli/sql/value_text.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/process/system_command.h"
#include "common/rpc/flags.h"

namespace sextant::cli {
namespace {

using Handler = absl::Status (*)(Shell*, const Words&);

struct DotCommand {
  const char* name;  // without the dot
  const char* arguments;
  const char* help;
  size_t least, most;  // arguments
  Handler run;
};

absl::Status Read(Shell* shell, const Words& words) { return shell->RunFile(words[1]); }

absl::Status Print(Shell* shell, const Words& words) {
  shell->out() << absl::StrJoin(words.begin() + 1, words.end(), " ") << "\n";
  return absl::OkStatus();
}

absl::Status Timeout(Shell* shell, const Words& words) {
  const std::string& text = words[1];
  const bool is_number = !text.empty() && text.size() < 10 &&
                         text.find_first_not_of("0123456789") == std::string::npos;
  if (!is_number) {
    return absl::InvalidArgumentError(Text("expected milliseconds, not '", text, "'"));
  }
  shell->run_options().timeout_ms = static_cast<uint32_t>(std::stoul(text));
  return absl::OkStatus();
}

absl::Status SetPlans(Shell* shell, const Words& words) {
  using Plans = ShellSettings::Plans;
  Plans& plans = shell->settings().plans;
  bool is_on = false;
  if (words[1] == "full") return plans = Plans::kFull, absl::OkStatus();
  RETURN_IF_ERROR(SetBool(words[1], &is_on));
  plans = is_on ? Plans::kOn : Plans::kOff;
  return absl::OkStatus();
}

absl::Status ShowVersion(Shell* shell, const Words&) {
  shell->out() << rpc::VersionLine("sextant") << "\n";
  return shell->runner().Query(
      "SELECT sqlite_version() || ' ' || sqlite_source_id()", {},
      [&](const v1::Row& row) { shell->out() << "SQLite " << PlainText(row.values(0)) << "\n"; });
}

absl::Status Exit(Shell* shell, const Words& words) {
  int code = 0;
  if (words.size() > 1 && !absl::SimpleAtoi(words[1], &code)) {
    return absl::InvalidArgumentError(Text("expected an exit code, not '", words[1], "'"));
  }
  shell->Quit(words.size() > 1 ? std::optional<int>(code) : std::nullopt);
  return absl::OkStatus();
}

absl::Status ChangeFolder(Shell*, const Words& words) {
  if (chdir(words[1].c_str()) == 0) return absl::OkStatus();
  return absl::NotFoundError(Text(words[1], ": ", std::strerror(errno)));
}

absl::Status RunOutside(Shell* shell, const Words& words) {
  shell->out().flush();
  const std::string line = absl::StrJoin(words.begin() + 1, words.end(), " ");
  ASSIGN_OR_RETURN(const auto command, SystemCommand::Start(line, SystemCommand::Pipe::kNone));
  const int code = command->Wait();
  return code == 0 ? absl::OkStatus() : absl::UnknownError(Text("the command ended with ", code));
}

absl::Status Help(Shell* shell, const Words& words);

const std::vector<DotCommand>& Commands() {
  using S = Shell;
  static const std::vector<DotCommand> commands = {
      {"backup", "FILE", "Writes the database to an SQLite file", 1, 2,
       [](S* s, const Words& w) { return BackUp(s, w.back()); }},
      {"bail", "on|off", "Stops a script at its first error (on by default)", 1, 1,
       [](S* s, const Words& w) { return SetBool(w[1], &s->run_options().bail); }},
      {"cd", "FOLDER", "Changes the folder that files are looked for in", 1, 1, ChangeFolder},
      {"changes", "on|off", "Shows how many rows each statement changed", 1, 1,
       [](S* s, const Words& w) { return SetBool(w[1], &s->settings().shows_changes); }},
      {"databases", "", "Lists the databases", 0, 0, ShowDatabases},
      {"dump", "?--data-only? ?TABLE...?", "Prints the database, or these tables, as SQL", 0, 1000,
       DumpDatabase},
      {"echo", "on|off", "Prints statements and commands as they run", 1, 1,
       [](S* s, const Words& w) { return SetBool(w[1], &s->settings().echoes); }},
      {"eqp", "on|off|full", "Shows the plan of each statement before it runs", 1, 1, SetPlans},
      {"exit", "?CODE?", "Leaves the shell", 0, 1, Exit},
      {"explain", "?auto|off?", "Shows EXPLAIN as a listing and its plans as a tree", 0, 1,
       SetExplain},
      {"fullschema", "?--indent?", "Prints .schema and the statistics of ANALYZE", 0, 1,
       ShowFullSchema},
      {"headers", "on|off", "Shows column names", 1, 1, SetHeaders},
      {"help", "?COMMAND?", "Lists these commands", 0, 1, Help},
      {"import", "FILE TABLE", "Loads a CSV file (--skip N: leaves out its first N records)", 2, 11,
       [](S* s, const Words& w) { return ImportCsv(s, Words(w.begin() + 1, w.end())); }},
      {"indexes", "?TABLE?", "Lists the indexes", 0, 1, ShowIndexes},
      {"indices", "?TABLE?", "The same as .indexes", 0, 1, ShowIndexes},
      {"lsn", "on|off", "Shows each statement's commit LSN", 1, 1,
       [](S* s, const Words& w) { return SetBool(w[1], &s->run_options().show_lsn); }},
      {"mode", "?MODE?", "Sets how rows are printed", 0, 6, SetMode},
      {"nullvalue", "TEXT", "Shows TEXT for NULL", 1, 1,
       [](S* s, const Words& w) { return s->run_options().print.null = w[1], absl::OkStatus(); }},
      {"once", "FILE", "Sends the output of the next statement to FILE or |COMMAND", 0, 1000,
       RedirectOutput},
      {"output", "?FILE?", "Sends output to FILE or |COMMAND, or back to the screen", 0, 1000,
       RedirectOutput},
      {"pager", "?on|off|COMMAND?", "Shows long results at the prompt through a pager", 0, 1000,
       SetPager},
      {"parameter", "set NAME VALUE", "Gives :NAME a value (also: unset NAME, list, clear)", 1, 3,
       [](S* s, const Words& w) { return SetParameter(s, Words(w.begin() + 1, w.end())); }},
      {"print", "TEXT...", "Prints TEXT", 0, 1000, Print},
      {"quit", "", "Leaves the shell", 0, 0, Exit},
      {"read", "FILE", "Runs the statements in FILE", 1, 1, Read},
      {"restore", "FILE", "Loads the tables of an SQLite file into the database", 1, 2,
       [](S* s, const Words& w) { return Restore(s, w.back()); }},
      {"save", "FILE", "The same as .backup", 1, 2,
       [](S* s, const Words& w) { return BackUp(s, w.back()); }},
      {"schema", "?--indent? ?PATTERN?", "Prints the CREATE statements", 0, 3, ShowSchema},
      {"separator", "TEXT ?ROW?",
       "Sets the column separator, also for .import, and the row separator", 1, 2, SetSeparator},
      {"shell", "COMMAND...", "Runs a command of the system's shell", 1, 1000, RunOutside},
      {"show", "", "Shows the settings", 0, 0, ShowSettings},
      {"status", "", "Shows the cluster", 0, 0,
       [](S* s, const Words&) { return s->PrintStatus(); }},
      {"system", "COMMAND...", "The same as .shell", 1, 1000, RunOutside},
      {"tables", "?PATTERN?", "Lists tables and views", 0, 1, ShowTables},
      {"timeout", "MS", "Waits at most MS for a commit (0: the server's default)", 1, 1, Timeout},
      {"timer", "on|off", "Shows how long each statement took", 1, 1,
       [](S* s, const Words& w) { return SetBool(w[1], &s->run_options().show_time); }},
      {"version", "", "Shows the versions of this shell and of SQLite", 0, 1, ShowVersion},
      {"width", "?N...?", "Sets the widths of columns (negative: to the right; none: as needed)", 0,
       1000, SetWidths},
  };
  return commands;
}

// The command called `name`, or the only one that begins with it.
const DotCommand* Find(const std::string& name) {
  const DotCommand* found = nullptr;
  for (const DotCommand& command : Commands()) {
    if (command.name == name) return &command;
    if (found == nullptr && !name.empty() && absl::StartsWith(command.name, name)) found = &command;
  }
  return found;
}

absl::Status Help(Shell* shell, const Words& words) {
  const bool asks_for_one = words.size() > 1 && words[1].substr(0, 1) != "-";  // not --all
  const std::string name = asks_for_one ? words[1].substr(words[1][0] == '.' ? 1 : 0) : "";
  const DotCommand* only = asks_for_one ? Find(name) : nullptr;
  if (asks_for_one && only == nullptr) {
    return absl::NotFoundError(Text("there is no command .", name, ": ", InsteadOf(name)));
  }
  for (const DotCommand& command : Commands()) {
    if (only != nullptr && only != &command) continue;
    std::string usage = Text(".", command.name, " ", command.arguments);
    usage.resize(std::max<size_t>(usage.size(), 29), ' ');
    shell->out() << usage << " " << command.help << "\n";
  }
  return absl::OkStatus();
}

// The character that a backslash before `at` makes with what follows; `at` moves behind it.
char TakeEscaped(const std::string& line, size_t* at) {
  const auto is_octal = [&](size_t i) {
    return i < line.size() && line[i] >= '0' && line[i] < '8';
  };
  if (is_octal(*at)) {
    int code = 0;
    for (const size_t end = *at + 3; *at < end && is_octal(*at); ++*at) {
      code = code * 8 + (line[*at] - '0');
    }
    return static_cast<char>(code);
  }
  const char c = line[(*at)++];
  constexpr std::string_view kNames = "abtnvfr";  // from the code 7 on
  const size_t place = kNames.find(c);
  return place == std::string_view::npos ? c : static_cast<char>(7 + place);
}

}  // namespace

absl::Status SetBool(const std::string& word, bool* value) {
  for (const auto& [name, meaning] :
       {std::pair("on", true), std::pair("yes", true), std::pair("1", true),
        std::pair("true", true), std::pair("off", false), std::pair("no", false),
        std::pair("0", false), std::pair("false", false)}) {
    if (absl::EqualsIgnoreCase(word, name)) return *value = meaning, absl::OkStatus();
  }
  return absl::InvalidArgumentError(Text("expected on or off, not '", word, "'"));
}

Words SplitWords(const std::string& line) {
  Words words;
  const auto is_blank = [](char c) { return absl::ascii_isspace(static_cast<unsigned char>(c)); };
  for (size_t at = 0; at < line.size();) {
    if (is_blank(line[at])) {
      ++at;
      continue;
    }
    const char quote = line[at] == '\'' || line[at] == '"' ? line[at++] : '\0';
    std::string word;
    while (at < line.size() && (quote != '\0' ? line[at] != quote : !is_blank(line[at]))) {
      const char c = line[at++];
      word += c == '\\' && quote != '\'' && at < line.size() ? TakeEscaped(line, &at) : c;
    }
    at += quote != '\0' ? 1 : 0;
    words.push_back(word);
  }
  return words;
}

std::vector<std::string> DotCommandNames() {
  std::vector<std::string> names;
  for (const DotCommand& command : Commands()) names.push_back(Text(".", command.name));
  return names;
}

void RunDotCommand(Shell* shell, const std::string& line) {
  Words words = SplitWords(std::string(absl::StripAsciiWhitespace(line)).substr(1));
  if (words.empty()) return shell->Fail("missing command after the dot: .help lists the commands");
  const DotCommand* command = Find(words[0]);
  if (command == nullptr) {
    return shell->Fail(Text("there is no command .", words[0], ": ", InsteadOf(words[0])));
  }
  if (words.size() - 1 < command->least || words.size() - 1 > command->most) {
    return shell->Fail(Text("usage: .", command->name, " ", command->arguments));
  }
  words[0] = command->name;  // as which it may have been cut short
  const absl::Status status = command->run(shell, words);
  shell->out().flush();
  if (!status.ok()) shell->Fail(std::string(View(status.message())));
}

}  // namespace sextant::cli
