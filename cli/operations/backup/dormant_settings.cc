// See dormant_settings.h.
#include "cli/operations/backup/dormant_settings.h"

#include <iostream>
#include <optional>
#include <vector>

#include "absl/strings/str_join.h"
#include "agent/client/remote_cluster.h"
#include "cli/command/compute_nodes.h"
#include "cli/command/shell_word.h"
#include "cli/operations/backup/archive_record.h"
#include "cli/operations/cluster/cluster.h"
#include "cli/operations/databases/branches.h"
#include "client/record_logs.h"
#include "client/session.h"
#include "common/base/byte_size.h"
#include "common/base/printable.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/volume/branch_origin.h"
#include "common/volume/setting_owner.h"
#include "sql/request/database_settings.h"
#include "sql/request/named_consumer.h"

namespace sextant::cli {
namespace {

constexpr absl::Duration kDormantTimeout = absl::Seconds(10);

// The flags name the database in full, because the environment may name the original.
std::string FlagsOfCopy(const GlobalOptions& copy) {
  std::string flags;
  const auto add = [&flags](const char* flag, const std::string& value) {
    if (!value.empty()) flags += Text(" ", flag, " ", ShellWord(value));
  };
  if (copy.has_given_endpoints()) {
    add("--endpoints", absl::StrJoin(copy.endpoints, ","));
    add("--database", copy.database);
    add("--tls-ca", copy.tls_ca);
    add("--tls-cert", copy.tls_cert);
  } else {
    const absl::StatusOr<ClusterState> state = LoadState(copy.dir);
    const std::optional<NamedDatabase> named = state.ok() ? state->database : std::nullopt;
    add("--dir", state.ok() ? ClusterFolder(copy.dir, *state) : copy.dir);
    add("--database", named.has_value() ? named->name : copy.database_or_main());
  }
  add("--login-file", copy.login_file);
  return flags;
}

void TellDormant(const GlobalOptions& copy, const std::string& what, const std::string& command) {
  std::cerr << Printable(Text("note: ", what, " is dormant in this copy. To resume it, run ",
                              "`sextant ", command, FlagsOfCopy(copy), "`"))
            << "\n";
}

std::string RetentionCommand(const client::LogFacts& log) {
  const client::Retention& limits = log.retention;
  const bool has_age = limits.max_age > absl::ZeroDuration();
  return Text("log retention ", log.name,
              has_age ? " --max-age " + absl::FormatDuration(limits.max_age) : "",
              limits.max_bytes > 0 ? " --max-size " + FormatByteSize(limits.max_bytes) : "",
              limits.passes_cursors ? " --past-cursors" : "");
}

// A new database joins the cluster's archive, and `cluster restore` tells of that archive itself.
bool IsArchiveOfCluster(const GlobalOptions& copy) {
  const std::unique_ptr<ArchiveRecord> record = ClusterOf(OfWholeCluster(copy))->Archive();
  return record->Read().has_value() || record->IsBeingRestored();
}

absl::Status TellDormantAt(const GlobalOptions& copy, const WriterAnswer& writer) {
  if (writer.status.is_shard()) return absl::OkStatus();
  const client::VolumeOptions brief{.patience = kDormantTimeout};
  ASSIGN_OR_RETURN(const auto facts, client::Volume({writer.address}, brief).Facts());
  if (!facts.is_raw) return TellDormantConsumers(copy, VolumeId(facts.volume));
  ASSIGN_OR_RETURN(const auto logs, client::RecordLogs({writer.address}, brief).List());
  for (const client::LogFacts& log : logs) {
    if (log.held_by != volume::kDormantRetention) continue;
    TellDormant(copy, "the retention of log " + log.name, RetentionCommand(log));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<DormantConsumers> ReadDormantConsumers(const GlobalOptions& options, VolumeId id,
                                                      const client::SessionOptions& session) {
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  const auto database = client::Client(endpoints).NewSession(session);
  DormantConsumers dormant;
  ASSIGN_OR_RETURN(const client::Value tables, database->QueryOne(sql::kHasSettingsTable));
  if (tables == client::Value(int64_t{0})) return dormant;
  ASSIGN_OR_RETURN(const client::Reply stored, database->Execute(sql::kSelectConsumers));
  for (const sql::Row& row : stored.rows()) {
    const sql::StoredConsumer consumer = sql::ConsumerOfRow(row);
    // A copy of a parent has none of its branches, so their holds cannot be resumed.
    if (consumer.name.starts_with(volume::kBranchHoldPrefix)) continue;
    if (volume::OwnsSetting(id, consumer.volume)) continue;
    dormant[consumer.name] = {consumer.keep_seconds, consumer.max_bytes};
  }
  return dormant;
}

absl::Status TellDormantConsumers(const GlobalOptions& options, VolumeId id) {
  ASSIGN_OR_RETURN(const DormantConsumers dormant,
                   ReadDormantConsumers(options, id, {.patience = kDormantTimeout}));
  for (const auto& [name, limits] : dormant) {
    TellDormant(options, "the consumer " + name, "consumer add " + ShellWord(name));
  }
  return absl::OkStatus();
}

void TellDormantSettings(const GlobalOptions& copy, bool had_backups) {
  const absl::StatusOr<WriterAnswer> writer = AskWriterOfVolume(copy);
  // The copy has the users of its original, so it may refuse this command's login.
  if (!writer.ok() || !TellDormantAt(copy, *writer).ok()) {
    std::cerr << "note: any named consumer or retention of the original is dormant in this copy. "
                 "The lists of its consumers and logs show them, and setting one resumes it\n";
  }
  const bool is_archived = writer.ok() && !writer->status.archive().to().empty();
  if (!had_backups || is_archived || IsArchiveOfCluster(copy)) return;
  std::cerr << "note: a copy does not continue the archive of its original. To archive it, give "
               "\"backup start\" a target of its own\n";
}

}  // namespace sextant::cli
