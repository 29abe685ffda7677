// .mode, .separator, .width, .once and the like: how results look, and where they go.
#include <cstdlib>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "cli/sql/dot_commands.h"
#include "cli/sql/shell.h"
#include "cli/sql/value_text.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

constexpr int kUsualWrap = 60;  // that of the sqlite3 shell, after .mode

std::string ModeText(const PrintOptions& print) {
  if (!IsColumnar(print.mode)) return print.mode;
  return Text(print.mode, " --wrap ", print.wrap, " --wordwrap ", print.wraps_words ? "on" : "off",
              print.quotes ? " --quote" : " --noquote");
}

// The mode that `name` begins.
std::string FullMode(const std::string& name) {
  for (const std::string& mode : PrintModes()) {
    if (!name.empty() && absl::StartsWith(mode, name)) {
      return mode;
    }
  }
  return name;
}

// What stands between values and behind rows after .mode, as in the sqlite3 shell.
void UseSeparatorsOfMode(PrintOptions* print) {
  const std::string& mode = print->mode;
  const bool sets_both = mode == "list" || mode == "csv" || mode == "quote" || mode == "ascii";
  if (sets_both || mode == "tabs" || mode == "tcl") print->separator.clear();
  if (sets_both) print->row_end = mode == "csv" ? "\r\n" : mode == "ascii" ? "\x1e" : "\n";
}

absl::Status TakeModeOptions(const Words& words, PrintOptions* print) {
  for (size_t i = 1; i < words.size(); ++i) {
    const std::string name = absl::StartsWith(words[i], "--") ? words[i].substr(1) : words[i];
    if (name == "-wrap" && i + 1 < words.size()) {
      if (!absl::SimpleAtoi(words[++i], &print->wrap) || print->wrap < 0) {
        return absl::InvalidArgumentError("--wrap takes a number of characters, or 0");
      }
    } else if (name == "-wordwrap" && i + 1 < words.size()) {
      RETURN_IF_ERROR(SetBool(words[++i], &print->wraps_words));
    } else if (name == "-ww") {
      print->wraps_words = true;
    } else if (name == "-quote" || name == "-noquote") {
      print->quotes = name == "-quote";
    } else if (name[0] == '-') {
      return absl::InvalidArgumentError(
          Text("there is no option ", words[i],
               ": the options are --wrap N, --wordwrap on|off, --ww, --quote and --noquote"));
    } else if (i == 1) {
      print->mode = name == "qbox" ? "box" : FullMode(name);
      print->quotes = name == "qbox";
    } else {
      print->insert_table = words[i];
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status SetMode(Shell* shell, const Words& words) {
  PrintOptions& print = shell->run_options().print;
  if (words.size() == 1) {
    shell->out() << "current output mode: " << ModeText(print) << "\n";
    return absl::OkStatus();
  }
  PrintOptions wanted = print;
  wanted.wrap = kUsualWrap;
  wanted.wraps_words = wanted.quotes = false;
  wanted.insert_table = "table";
  RETURN_IF_ERROR(TakeModeOptions(words, &wanted));
  RETURN_IF_ERROR(MakeRowPrinter(wanted, &shell->out()).status());
  if (wanted.mode == "column" && !wanted.has_no_headers) wanted.headers = true;
  if (words[1][0] != '-') UseSeparatorsOfMode(&wanted);
  print = wanted;
  return absl::OkStatus();
}

absl::Status SetHeaders(Shell* shell, const Words& words) {
  PrintOptions& print = shell->run_options().print;
  RETURN_IF_ERROR(SetBool(words[1], &print.headers));
  print.has_no_headers = !print.headers;
  return absl::OkStatus();
}

absl::Status SetSeparator(Shell* shell, const Words& words) {
  PrintOptions& print = shell->run_options().print;
  print.separator = words[1];
  if (words.size() > 2) print.row_end = words[2];
  return absl::OkStatus();
}

absl::Status SetWidths(Shell* shell, const Words& words) {
  std::vector<int> widths(words.size() - 1);
  for (size_t i = 0; i < widths.size(); ++i) {
    if (!absl::SimpleAtoi(words[i + 1], &widths[i]) || std::abs(widths[i]) > 10'000) {
      return absl::InvalidArgumentError(
          Text("expected a number of characters, not '", words[i + 1],
               "' (0: as wide as the values; negative: to the right)"));
    }
  }
  shell->run_options().print.widths = widths;
  return absl::OkStatus();
}

absl::Status SetExplain(Shell* shell, const Words& words) {
  bool* const explains = &shell->run_options().print.explains;
  if (words.size() == 1 || words[1] == "auto") return *explains = true, absl::OkStatus();
  return SetBool(words[1], explains);
}

absl::Status SetPager(Shell* shell, const Words& words) {
  PagedOutput* const pager = shell->pager();
  if (pager == nullptr) return absl::OkStatus();  // a script has none
  if (words.size() == 1) {
    shell->out() << "pager: " << (pager->pager().empty() ? "off" : pager->pager()) << "\n";
    return absl::OkStatus();
  }
  bool is_on = true;
  const std::string command = absl::StrJoin(words.begin() + 1, words.end(), " ");
  if (!SetBool(command, &is_on).ok()) {
    if (!IsThere(command)) return absl::NotFoundError(Text("there is no program ", words[1]));
    pager->set_pager(command);
  } else {
    pager->set_pager(is_on ? DefaultPager() : "");
  }
  return absl::OkStatus();
}

absl::Status RedirectOutput(Shell* shell, const Words& words) {
  const bool is_once = words[0] == "once";
  std::string name;
  bool has_mark = false;
  for (size_t i = 1; i < words.size(); ++i) {
    if (words[i] == "--bom" || words[i] == "-bom") {
      has_mark = true;
    } else if (name.empty() && words[i][0] == '-') {
      return absl::InvalidArgumentError(Text("this shell opens no other program: .mode csv and .",
                                             words[0],
                                             " --bom FILE.csv write a file for a spreadsheet"));
    } else if (name.empty() || name[0] == '|') {  // a command may have words
      name += (name.empty() ? "" : " ") + words[i];
    } else {
      return absl::InvalidArgumentError(Text("usage: .", words[0], " ?--bom? ?FILE or |COMMAND?"));
    }
  }
  RETURN_IF_ERROR(is_once ? shell->SetOutputOnce(name) : shell->SetOutput(name));
  if (has_mark && !name.empty()) shell->out() << "\xef\xbb\xbf";
  return absl::OkStatus();
}

absl::Status ShowSettings(Shell* shell, const Words&) {
  const RunOptions& run = shell->run_options();
  const ShellSettings& settings = shell->settings();
  const auto on_off = [](bool value) { return value ? "on" : "off"; };
  std::string widths;
  for (const int width : run.print.widths) widths += Text(width, " ");
  using Plans = ShellSettings::Plans;
  // Texts with the escapes that .separator takes.
  const std::vector<std::pair<const char*, std::string>> lines = {
      {"echo", on_off(settings.echoes)},
      {"eqp", settings.plans == Plans::kFull ? "full" : on_off(settings.plans == Plans::kOn)},
      {"explain", run.print.explains ? "auto" : "off"},
      {"headers", on_off(run.print.headers)},
      {"mode", ModeText(run.print)},
      {"nullvalue", JsonString(run.print.null)},
      {"colseparator", JsonString(SeparatorOf(run.print))},
      {"rowseparator", JsonString(run.print.row_end)},
      {"width", widths},
      {"bail", on_off(run.bail)},
      {"changes", on_off(settings.shows_changes)},
      {"lsn", on_off(run.show_lsn)},
      {"timeout", Text(run.timeout_ms, " ms")},
      {"timer", on_off(run.show_time)},
  };
  for (const auto& [name, value] : lines) {
    shell->out() << std::string(12 - std::string_view(name).size(), ' ') << name << ": " << value
                 << "\n";
  }
  return absl::OkStatus();
}

}  // namespace sextant::cli
