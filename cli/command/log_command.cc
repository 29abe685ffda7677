// `sextant log`: appends to, reads and maintains the record logs of a raw volume.
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/time/clock.h"
#include "cli/command/context.h"
#include "cli/command/time_options.h"
#include "cli/log/append_lines.h"
#include "cli/log/interruption.h"
#include "cli/log/log_list.h"
#include "cli/log/print_records.h"
#include "client/errors.h"
#include "client/record_logs.h"
#include "common/base/byte_size.h"
#include "common/base/format.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/raw/limits.h"
#include "common/rpc/flag_checks.h"

namespace sextant::cli {
namespace {

struct LogFlags {
  std::string log, cursor, max_age, max_size;
  std::string file = "-";
  std::string reads_from = "writer";
  std::optional<uint64_t> position, limit, replaces, expected, last, timeout_ms;
  std::optional<absl::Time> since;
  bool is_binary = false, follows = false, is_forced = false, removes = false;
  bool is_confirmed = false, is_shared = false;
  int64_t patience_ms = 30'000;
};

// One verb's run.
struct LogCall {
  const GlobalOptions& options;
  const LogFlags& flags;
  client::RecordLogs* logs;

  absl::Status Print(const nlohmann::ordered_json& json, const std::string& text) const {
    return PrintResult(options, json, text + "\n");
  }
};

int LogExitCode(const absl::Status& status, const std::string& hint = "") {
  const int code = Conclude(WithHint(status, hint));
  return client::IsOutcomeUnknown(status) ? kExitUnknown : code;
}

std::string AppendedText(const std::string& log, const AppendedLines& lines) {
  const std::string text =
      Text("Appended ", Counted(lines.durable, "record", "records"), " to ", log);
  if (lines.durable == 0 || lines.is_shared) return text + ".";
  if (lines.durable == 1) return Text(text, ", at position ", lines.position, ".");
  return Text(text, ", at positions ", lines.position, " to ", lines.position + lines.durable - 1,
              ".");
}

std::string HowToResume(const std::string& log, const AppendedLines& lines) {
  const std::string durable = Counted(lines.durable, "line is durable", "lines are durable");
  if (lines.unknown == 0) return Text(durable, "; continue with line ", lines.durable + 1);
  const std::string doubt = Text(durable, ", and up to ", lines.unknown, " more may be; ");
  if (lines.is_shared) return Text(doubt, "look for them with `sextant log read ", log, "`");
  const std::string settle = client::IsFenced(lines.status)
                                 ? ""
                                 : Text("`sextant log append ", log, " /dev/null --replaces ",
                                        lines.term.value_or(0), "` settles the outcome, and ");
  return Text(doubt, settle, "`sextant log read ", log, " --from ", lines.position + lines.durable,
              "` shows which");
}

int LogAppendVerb(const LogCall& call) {
  const LogFlags& flags = call.flags;
  const std::string& log = flags.log;
  const AppendedLines lines =
      AppendLines(call.logs, log, {flags.file, flags.is_binary, {flags.replaces}, flags.is_shared});
  if (!lines.term.has_value()) return LogExitCode(lines.status, "nothing was appended");
  using Json = nlohmann::ordered_json;
  call.Print({{"log", log},
              {lines.is_shared ? "producer" : "term", *lines.term},
              {"position", lines.is_shared ? Json() : Json(lines.position)},
              {"records", lines.durable},
              {"unknown", lines.unknown}},
             AppendedText(log, lines))
      .IgnoreError();
  if (lines.status.ok()) return kExitOk;
  const int code = Conclude(lines.status);
  std::cerr << "hint: " << HowToResume(log, lines) << "\n";
  if (lines.unknown > 0) return kExitUnknown;
  // The other codes tell a script that it may repeat the command.
  return ExitCodeUnlessInterrupted(lines.durable > 0 ? kExitFailed : code);
}

int LogReadVerb(const LogCall& call) {
  const LogFlags& flags = call.flags;
  RecordPrintOptions options{{flags.position, flags.cursor, flags.follows},
                             flags.limit.value_or(UINT64_MAX)};
  options.read.since = flags.since;
  options.read.last = flags.last;
  if (flags.timeout_ms.has_value()) {
    options.read.timeout = absl::Milliseconds(std::min<uint64_t>(*flags.timeout_ms, INT64_MAX));
  }
  if (flags.is_binary && isatty(STDOUT_FILENO) != 1) options.format = RecordFormat::kBinary;
  if (call.options.json()) options.format = RecordFormat::kJson;
  const absl::Status status = PrintRecords(call.logs, flags.log, options);
  if (status.ok()) return ExitCodeUnlessInterrupted(kExitOk);
  const bool is_trimmed = absl::IsOutOfRange(status) && !client::DivergedAt(status).has_value();
  if (!is_trimmed || flags.cursor.empty()) return LogExitCode(status);
  return LogExitCode(status, Text("move the cursor with `sextant log cursor ", flags.log, " ",
                                  flags.cursor, " --set POSITION`"));
}

absl::Status LogListVerb(const LogCall& call) {
  std::vector<client::LogFacts> logs(1);
  if (call.flags.log.empty()) {
    ASSIGN_OR_RETURN(logs, call.logs->List());
  } else {
    ASSIGN_OR_RETURN(logs.front(), call.logs->Describe(call.flags.log));
  }
  return PrintResult(call.options, LogsJson(logs), LogTables(logs));
}

absl::Status LogTrimVerb(const LogCall& call) {
  const LogFlags& flags = call.flags;
  const uint64_t before = flags.position.value_or(0);
  const absl::Status status = call.logs->Trim(flags.log, before, flags.is_forced);
  RETURN_IF_ERROR(WithHint(status, absl::IsAborted(status) ? "--force trims past cursors" : ""));
  return call.Print({{"log", flags.log}, {"before", before}},
                    Text("Trimmed ", flags.log, " before position ", before, "."));
}

absl::Status LogCursorVerb(const LogCall& call) {
  const LogFlags& flags = call.flags;
  const std::string title = Text("cursor ", flags.cursor, " of ", flags.log);
  if (flags.position.has_value()) {
    RETURN_IF_ERROR(call.logs->SetCursor(flags.log, flags.cursor, *flags.position,
                                         {.expected = flags.expected}));
    return call.Print({{"log", flags.log}, {"cursor", flags.cursor}, {"position", *flags.position}},
                      Text("Set ", title, " to position ", *flags.position, "."));
  }
  if (!flags.removes) return absl::InvalidArgumentError("give --set POSITION or --remove");
  ASSIGN_OR_RETURN(const client::LogFacts log, call.logs->Describe(flags.log));
  if (std::ranges::count(log.cursors, flags.cursor, &client::LogFacts::Cursor::name) == 0) {
    return absl::NotFoundError(
        Text("there is no ", title, ": `sextant log list` shows the cursors"));
  }
  RETURN_IF_ERROR(call.logs->RemoveCursor(flags.log, flags.cursor));
  return call.Print({{"log", flags.log}, {"cursor", flags.cursor}, {"removed", true}},
                    Text("Removed ", title, "."));
}

absl::Status LogRetentionVerb(const LogCall& call) {
  const LogFlags& flags = call.flags;
  client::Retention retention{.passes_cursors = flags.is_forced};
  if (!flags.max_age.empty()) {
    ASSIGN_OR_RETURN(retention.max_age, ParsePeriod("--max-age", flags.max_age));
  }
  if (!flags.max_size.empty()) {
    ASSIGN_OR_RETURN(retention.max_bytes, ParseByteSize(flags.max_size));
    // A forgotten unit would discard the log.
    if (retention.max_bytes < raw::kMaxRecordBytes) {
      return absl::InvalidArgumentError(Text("--max-size ", flags.max_size, " is less than 1MiB"));
    }
  }
  if (retention.has_limit() == flags.removes) {
    return absl::InvalidArgumentError("give --max-age, --max-size or both, or else --remove");
  }
  RETURN_IF_ERROR(call.logs->SetRetention(flags.log, retention));
  return LogListVerb(call);
}

absl::Status LogDeleteVerb(const LogCall& call) {
  const std::string& name = call.flags.log;
  ASSIGN_OR_RETURN(const client::LogFacts log, call.logs->Describe(name));
  const std::string what =
      Text("log ", name, " with ", Counted(log.end - log.start, "record", "records"), " and ",
           Counted(log.cursors.size(), "cursor", "cursors"));
  if (!call.flags.is_confirmed) {
    return absl::InvalidArgumentError(Text("this deletes ", what, ": confirm with --yes"));
  }
  RETURN_IF_ERROR(call.logs->Delete(name));
  return call.Print({{"log", name}, {"deleted", true}}, Text("Deleted ", what, "."));
}

using LogVerb = std::function<int(const LogCall&)>;

LogVerb WithLogExitCode(absl::Status (*verb)(const LogCall&)) {
  return [verb](const LogCall& call) { return LogExitCode(verb(call)); };
}

int RunLogVerb(const LogVerb& verb, const GlobalOptions& options, const LogFlags& flags) {
  if (const absl::Status mode = CheckMode(options, "log"); !mode.ok()) return Conclude(mode);
  const absl::StatusOr<std::vector<std::string>> endpoints = EndpointsToFollow(options);
  if (!endpoints.ok()) return Conclude(endpoints.status());
  client::RecordLogs logs(*endpoints, {.preference = PreferenceOf(flags.reads_from),
                                       .patience = absl::Milliseconds(flags.patience_ms)});
  return verb({options, flags, &logs});
}

args::Option* AddLogName(args::Command* verb, const char* option, const char* kind,
                         std::string* name, const char* help) {
  const auto check = [kind](const std::string& text) {
    return Text(raw::CheckName(kind, text).message());
  };
  return verb->add_option(option, *name, help)->type_name("NAME")->check(args::CheckBy(check));
}

// CLI11 would take -1 for a large number, and 010 for 8.
args::Option* AddLogNumber(args::Command* verb, const char* name, std::optional<uint64_t>* number,
                           const char* help) {
  const auto parse = [name, number](const std::string& text) {
    if (absl::SimpleAtoi(text, &number->emplace())) return;
    args::Reject(name, Text(text, " is not a whole number from 0 up"));
  };
  return verb->add_option_function<std::string>(name, parse, help)->type_name("N");
}

args::Option* AddSince(args::Command* verb, std::optional<absl::Time>* since) {
  const auto parse = [since](const std::string& text) {
    const auto time =
        ParsePointInTime(text, absl::Now(), "a time such as 2026-11-22T13:45:00Z or -10m");
    if (!time.ok()) args::Reject("--since", Text(time.status().message()));
    *since = *time;
  };
  return verb
      ->add_option_function<std::string>(
          "--since", parse, "Begins at a time (2026-11-22T13:45:00Z), or a time before now (-10m).")
      ->type_name("TIME");
}

// Adds the verbs to their noun. They share the flags, since only one of them is parsed.
class LogVerbs {
 public:
  LogVerbs(args::Command* noun, Cli* cli) : noun_(noun), cli_(cli) {}

  void AddAppend() {
    args::Command* const verb = Add("append",
                                    "Appends each line as a record. Creates the log. Fences its "
                                    "last writer, unless the log is shared.",
                                    LogAppendVerb);
    verb->add_option("file", flags_->file, "Text file; - or none is standard input.")
        ->type_name("FILE");
    verb->add_flag("--binary", flags_->is_binary,
                   "Stores the bytes between line feeds unchanged, also if they are not text.");
    args::Option* const shared =
        verb->add_flag("--shared", flags_->is_shared,
                       "Creates the log for many producers. Fails if it exists and is not shared.");
    AddLogNumber(verb, "--replaces", &flags_->replaces,
                 "Fails unless the log has this term. With 0, the log must not exist.")
        ->excludes(shared);
  }

  void AddRead() {
    args::Command* const verb = Add("read", "Prints each record as a line.", LogReadVerb);
    args::Option* const from = AddLogNumber(verb, "--from", &flags_->position,
                                            "Begins at this position. The default is the start.");
    args::Option* const cursor =
        AddLogName(
            verb, "--cursor", "cursor", &flags_->cursor,
            "Begins at this cursor, and moves it past what is printed. Creates it if missing.")
            ->excludes(from);
    args::Option* const last =
        AddLogNumber(verb, "--last", &flags_->last, "Begins this many records before the end.")
            ->excludes(from)
            ->excludes(cursor);
    AddSince(verb, &flags_->since)->excludes(from)->excludes(cursor)->excludes(last);
    verb->add_flag("--follow", flags_->follows, "Waits for new records at the end.");
    AddLogNumber(verb, "--timeout-ms", &flags_->timeout_ms,
                 "Follows the log, and ends when it has had no new record for this long.");
    AddLogNumber(verb, "--limit", &flags_->limit, "Ends after this many records.");
    verb->add_flag("--binary", flags_->is_binary,
                   "Writes records to a file or a pipe without escapes.");
    AddNodeChoice(verb);
  }

  void AddUpkeep() {
    args::Command* const list = Add("list", "Shows the logs, their cursors and their retention.",
                                    WithLogExitCode(LogListVerb));
    list->get_option("log")->required(false);
    AddNodeChoice(list);
    args::Command* const trim =
        Add("trim", "Discards the records before a position.", WithLogExitCode(LogTrimVerb));
    AddLogNumber(trim, "--before", &flags_->position, "The first position to keep.")->required();
    trim->add_flag("--force", flags_->is_forced,
                   "Also trims records that a cursor has not passed.");
    args::Command* const cursor =
        Add("cursor", "Sets or removes a consumer's position.", WithLogExitCode(LogCursorVerb));
    AddLogName(cursor, "name", "cursor", &flags_->cursor, "Name of the cursor.")->required();
    args::Option* const set =
        AddLogNumber(cursor, "--set", &flags_->position, "Position of the next record to read.");
    AddLogNumber(cursor, "--expect", &flags_->expected,
                 "Fails unless the cursor is at this position.")
        ->needs(set);
    cursor->add_flag("--remove", flags_->removes, "Removes the cursor.")->excludes(set);
    Add("delete", "Deletes a log with its records and cursors.", WithLogExitCode(LogDeleteVerb))
        ->add_flag("--yes", flags_->is_confirmed, "Confirms that the records are to be deleted.");
  }

  void AddRetention() {
    args::Command* const verb =
        Add("retention", "Replaces the limits to which a log is trimmed automatically.",
            WithLogExitCode(LogRetentionVerb));
    verb->add_option("--max-age", flags_->max_age, "Trims older records, such as 7d or 90m.")
        ->type_name("PERIOD");
    verb->add_option("--max-size", flags_->max_size,
                     "Trims the oldest records beyond this size, such as 10GiB.")
        ->type_name("SIZE");
    verb->add_flag("--past-cursors", flags_->is_forced,
                   "Also trims records that a cursor has not passed.");
    verb->add_flag("--remove", flags_->removes, "Removes the limits.");
  }

 private:
  args::Command* Add(const char* name, const char* help, LogVerb run) {
    args::Command* const verb = AddVerb(noun_, cli_, name, help, Target::kDatabase,
                                        std::bind_front(RunLogVerb, std::move(run)), flags_);
    AddLogName(verb, "log", "log", &flags_->log, "Name of the log.")->required();
    rpc::AddNumber(verb, "--retry-timeout-ms,--patience-ms", &flags_->patience_ms,
                   "How long to wait for a writer.", rpc::kAboveZero);
    return verb;
  }

  void AddNodeChoice(args::Command* verb) {
    AddReadsFrom(verb, &flags_->reads_from,
                 "Nodes that answer: writer, reader or any. The last two may be behind, and "
                 "also serve in a following region.")
        ->capture_default_str();
  }

  args::Command* const noun_;
  Cli* const cli_;
  const std::shared_ptr<LogFlags> flags_ = std::make_shared<LogFlags>();
};

}  // namespace

void AddLogCommands(args::Command* app, Cli* cli) {
  args::Command* const noun =
      AddNoun(app, "log", "Appends to and reads the record logs of a raw volume.");
  LogVerbs verbs(noun, cli);
  verbs.AddAppend();
  verbs.AddRead();
  verbs.AddUpkeep();
  verbs.AddRetention();
}

}  // namespace sextant::cli
