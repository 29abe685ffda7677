// `sextant changes`: row changes as JSON lines, which docs/guides/changes.md describes.
#include <cerrno>
#include <cmath>
#include <iostream>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/time/clock.h"
#include "backup/files/page_loader.h"
#include "backup/restore/archived_changes.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/context.h"
#include "cli/operations/backup/archive_setting.h"
#include "client/change_stream.h"
#include "client/moment_text.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "common/file/scratch.h"
#include "common/json/json_text.h"
#include "common/rpc/flag_checks.h"

namespace sextant::cli {
namespace {

using Json = nlohmann::ordered_json;

struct ChangesFlags {
  client::ChangeOptions stream{.name = "sextant changes"};
  int64_t patience_ms = 30'000;
  ArchiveFlags archive;
};

// What JSON cannot hold exactly becomes an object with one key.
Json ValueJson(const sql::Value& value) {
  if (const auto* const integer = std::get_if<int64_t>(&value)) return *integer;
  if (const auto* const real = std::get_if<double>(&value)) {
    if (std::isfinite(*real)) return *real;
    return {{"real", *real > 0 ? "Infinity" : "-Infinity"}};
  }
  if (const auto* const text = std::get_if<std::string>(&value)) {
    if (IsUtf8(*text)) return *text;
    return {{"text", absl::Base64Escape(*text)}};
  }
  const auto* const blob = std::get_if<sql::Blob>(&value);
  return blob != nullptr ? Json{{"blob", absl::Base64Escape(blob->bytes)}} : Json();
}

Json RowJson(const changes::TableShape& table, const sql::Row& row) {
  Json json = Json::object();
  for (size_t i = 0; i < row.size(); ++i) json[table.columns[i].name] = ValueJson(row[i]);
  return json;
}

class LinePrinter final : public client::ChangeListener {
 public:
  // A stream may wait for a table that does not exist yet, but a copy must have each named one.
  explicit LinePrinter(const client::ChangeOptions& options) {
    if (!options.copy) return;
    for (const std::string& table : options.tables) missing_.insert(absl::AsciiStrToLower(table));
  }

  // Where a consumer of the output goes on.
  const std::string& position() const { return position_; }

  absl::Status OnBegin(uint64_t lsn) override {
    lsn_ = lsn;
    return absl::OkStatus();
  }

  absl::Status OnSchema(changes::SchemaChange change) override {
    using Kind = changes::SchemaChange::Kind;
    constexpr const char* kKinds[] = {"create", "drop", "rename", "alter"};
    Json line = {{"lsn", lsn_},
                 {"op", "schema"},
                 {"table", (change.after ? change.after : change.before)->name},
                 {"change", kKinds[static_cast<int>(change.kind)]}};
    if (change.after) missing_.erase(absl::AsciiStrToLower(change.after->name));
    if (change.kind == Kind::kRename) line["was"] = change.before->name;
    if (change.kind == Kind::kRename || change.kind == Kind::kDrop) return Print(line);
    const std::vector<changes::Column>& columns = change.after->columns;
    for (size_t i = 0; i < columns.size(); ++i) {
      Json column = {{"name", columns[i].name}, {"type", columns[i].type}};
      if (change.kind == Kind::kAlter && change.origins[i]) {
        column["was"] = change.before->columns[*change.origins[i]].name;
      } else if (change.kind == Kind::kAlter) {
        column["fill"] = ValueJson(columns[i].fill);
      }
      line["columns"].push_back(std::move(column));
    }
    for (const size_t i : change.after->key) line["key"].push_back(columns[i].name);
    line["sql"] = change.after->sql;
    return Print(line);
  }

  absl::Status OnRow(changes::RowChange change) override {
    const changes::TableShape& table = *change.table;
    Json line = {{"lsn", lsn_}};
    line["op"] = change.before ? (change.after ? "update" : "delete") : "insert";
    line["table"] = table.name;
    const sql::Row& row = change.after ? *change.after : *change.before;
    for (const size_t i : table.key) line["key"][table.columns[i].name] = ValueJson(row[i]);
    if (change.before) line["before"] = RowJson(table, *change.before);
    if (change.after) line["after"] = RowJson(table, *change.after);
    return Print(line);
  }

  absl::Status OnCommit(uint64_t lsn, std::optional<absl::Time> time) override {
    Json line = {{"lsn", lsn}, {"op", "commit"}, {"time", nullptr}};
    if (time) line["time"] = UtcText(*time, 6);
    return PrintEnd(std::move(line));
  }
  absl::Status OnPosition(uint64_t lsn) override {
    return PrintEnd({{"lsn", lsn}, {"op", "position"}});
  }
  absl::Status OnPositionText(const std::string& position) override {
    position_ = position;
    return absl::OkStatus();
  }
  absl::Status OnPause() override { return Check(std::cout.flush()); }

 private:
  static absl::Status Check(const std::ostream& out) {
    if (out.good()) return absl::OkStatus();
    return errno == EPIPE ? absl::CancelledError("the output was closed")
                          : absl::UnknownError(Text("cannot write the output: ", strerror(errno)));
  }
  static absl::Status Print(const Json& line) { return Check(std::cout << JsonText(line) + "\n"); }

  absl::Status PrintEnd(Json line) const {
    if (!missing_.empty()) {
      return absl::NotFoundError(Text("there is no table ", *missing_.begin(),
                                      " to copy: check --table, and that it existed at --from"));
    }
    line["position"] = position_;
    return Print(line);
  }

  uint64_t lsn_ = 0;
  std::string position_;
  std::set<std::string> missing_;  // of the tables to copy, in lower case
};

absl::Status TellArchived(ArchiveFlags flags, uint64_t volume, client::ChangeTeller& teller) {
  flags.volume = FormatVolumeId(VolumeId(volume));
  ASSIGN_OR_RETURN(const auto archives, OpenArchives(flags));
  if (archives.empty()) {
    return absl::NotFoundError(Text("the cluster no longer keeps the position, and ", flags.target,
                                    " has no archive of volume ", flags.volume));
  }
  return backup::TellArchivedChanges(archives.front().get(), file::ScratchFolder(), teller);
}

absl::Status PrintChanges(const GlobalOptions& options, ChangesFlags flags, LinePrinter& printer) {
  RETURN_IF_ERROR(CheckMode(options, "log"));
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, EndpointsToFollow(options));
  // The stream itself waits for a writer that is away.
  const absl::StatusOr<WriterAnswer> answer = AskWriterOfVolume(options);
  const absl::Status& writer = answer.status();
  if (absl::IsUnimplemented(writer)) {
    return absl::UnimplementedError(
        "the address is not that of a compute node, and an edge does not serve row changes");
  }
  if (!absl::IsUnavailable(writer)) RETURN_IF_ERROR(writer);
  if (flags.stream.copy && answer.ok()) {
    const absl::Status complete = backup::CheckIsComplete(endpoints, Lsn(answer->status.vdl()));
    if (absl::IsFailedPrecondition(complete)) return complete;
  }
  flags.stream.patience = absl::Milliseconds(flags.patience_ms);
  client::ChangeStream::TellPast tell_past;
  if (!flags.archive.target.empty()) {
    RETURN_IF_ERROR(backup::CheckTarget(flags.archive.target));
    tell_past = std::bind_front(TellArchived, flags.archive);
  }
  return client::ChangeStream(endpoints, flags.stream).Run(printer, tell_past);
}

absl::Status Changes(const GlobalOptions& options, const ChangesFlags& flags) {
  LinePrinter printer(flags.stream);
  const absl::Status status = PrintChanges(options, flags, printer);
  if (status.ok() || absl::IsCancelled(status)) return absl::OkStatus();
  if (absl::IsOutOfRange(status)) {
    return WithHint(status,
                    flags.archive.target.empty()
                        ? "continue from the archive with --archive, or start again with --copy"
                        : "start again with --copy");
  }
  const bool can_continue = absl::IsUnavailable(status) && !printer.position().empty();
  return WithHint(status, can_continue ? Text("continue with --from ", printer.position()) : "");
}

args::Option* AddMoment(args::Command* verb, const std::string& name, client::Moment* moment,
                        std::string* position, const std::string& help) {
  const auto parse = [name, moment, position](const std::string& text) {
    if (text == "0") return void(moment->lsn = 0);
    const bool is_of_shards =
        text.find('.') < text.find('-') && text.find('-') != std::string::npos;
    if (is_of_shards || text.find('@') != std::string::npos) return void(*position = text);
    const absl::StatusOr<client::Moment> parsed = client::ParseMoment(text, absl::Now());
    if (!parsed.ok()) args::Reject(name, Text(parsed.status().message()));
    *moment = *parsed;
  };
  return verb->add_option_function<std::string>(name, parse, help)->type_name("LSN|POSITION|TIME");
}

}  // namespace

void AddChangesCommand(args::Command* app, Cli* cli) {
  auto flags = std::make_shared<ChangesFlags>();
  args::Command* const verb =
      AddVerb(app, cli, "changes",
              "Prints row changes as JSON lines, commit by commit, and follows new ones.",
              Target::kDatabase, Changes, flags);
  AddMoment(verb, "--from", &flags->stream.from, &flags->stream.from_position,
            "Begins after this commit: its position or its LSN; a time "
            "(2026-11-22T13:45:00Z); or a time before now (-30s). The default is the newest.");
  args::Option* const to = AddMoment(verb, "--to", &flags->stream.to, &flags->stream.to_position,
                                     "Ends with the last commit at or before this.");
  verb->add_flag("--no-follow", flags->stream.ends_with_newest, "Ends with the newest commit.")
      ->excludes(to);
  verb->add_flag("--copy", flags->stream.copy, "First prints all tables and rows as of --from.");
  verb->add_option("--table", flags->stream.tables, "Prints only this table. May be repeated.")
      ->type_name("NAME");
  args::Option* const archive =
      verb->add_option("--archive", flags->archive.target,
                       "Folder or S3 address of the archive, for what the cluster no longer keeps.")
          ->type_name("TARGET");
  verb->add_option("--key-file", flags->archive.key_file, "Key of an encrypted archive.")
      ->type_name("FILE")
      ->needs(archive);
  verb->add_option("--name", flags->stream.name, "Name of this consumer in the cluster's status.")
      ->capture_default_str();
  rpc::AddNumber(verb, "--retry-timeout-ms,--patience-ms", &flags->patience_ms,
                 "How long to wait for a writer.", rpc::kAboveZero);
}

}  // namespace sextant::cli
