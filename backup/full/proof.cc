// See proof.h, and ProveBackup in backup.h.
#include "backup/full/proof.h"

#include <nlohmann/json.hpp>

#include "absl/time/clock.h"
#include "backup/files/sqlite_check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/json/json_text.h"

namespace sextant::backup {
namespace {

constexpr char kProof[] = "/proof.json";

}  // namespace

std::optional<Proof> ReadProof(const std::string& path) {
  const absl::StatusOr<std::string> text = file::Read(path + kProof);
  if (!text.ok()) return std::nullopt;
  try {
    const auto json = ParseJson(*text);
    return Proof{absl::FromUnixMicros(json.at("at_us").get<int64_t>()),
                 json.at("fault").get<std::string>(), json.value("warning", std::string())};
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

absl::Status WriteProof(const std::string& path, const Proof& proof) {
  ASSIGN_OR_RETURN(file::AtomicFile file,
                   file::AtomicFile::Create(path + kProof, file::Existing::kReplace));
  const nlohmann::ordered_json json = {
      {"at", absl::FormatTime(absl::RFC3339_sec, proof.at, absl::UTCTimeZone())},
      {"at_us", absl::ToUnixMicros(proof.at)},
      {"fault", proof.fault},
      {"warning", proof.warning}};
  RETURN_IF_ERROR(file.Append(JsonText(json, 2) + "\n"));
  return file.Commit();
}

absl::Status ProveBackup(Backup* backup, const Progress& progress) {
  ASSIGN_OR_RETURN(file::AtomicFile scratch, file::AtomicFile::Create(backup->path + "/restored.db",
                                                                      file::Existing::kReplace));
  const absl::Status read =
      ReadBackup(*backup, progress, [&](std::string_view pages) { return scratch.Append(pages); });
  if (!read.ok() && !absl::IsDataLoss(read)) return read;
  const Proof proof{.at = absl::Now(),
                    .fault = std::string(read.message()),
                    .warning = read.ok() ? FaultOfDatabase(scratch.partial().path()) : ""};
  RETURN_IF_ERROR(WriteProof(backup->path, proof));
  backup->proof = proof;
  return absl::OkStatus();
}

}  // namespace sextant::backup
