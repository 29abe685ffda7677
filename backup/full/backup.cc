// See backup.h. Proving is in proof.cc.
#include "backup/full/backup.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <utility>

#include "absl/time/clock.h"
#include "backup/full/pieces.h"
#include "backup/full/proof.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/rpc/tls.h"

namespace sextant::backup {
namespace {

namespace fs = std::filesystem;

constexpr char kManifest[] = "/manifest.json";
constexpr char kNameFormat[] = "%Y-%m-%dT%H-%M-%SZ";

// Other folders in there are not ours.
bool IsBackupName(const std::string& name) {
  absl::Time time;
  std::string error;
  return absl::ParseTime(kNameFormat, name, &time, &error);
}

absl::StatusOr<Manifest> ReadManifest(const std::string& path) {
  ASSIGN_OR_RETURN(const std::string text, file::Read(path + kManifest));
  return ManifestFromJson(text);
}

Backup Load(const std::string& folder, const std::string& name) {
  const std::string path = folder + "/" + name;
  return {name, path, ReadManifest(path), ReadProof(path)};
}

absl::Status MakeFolder(const std::string& path) {
  if (mkdir(path.c_str(), 0700) == 0) return absl::OkStatus();
  return errno == EEXIST ? absl::AlreadyExistsError(Text(path, " exists already"))
                         : file::Error("make", path, errno);
}

absl::Status Fill(const std::string& address, const std::string& path, Manifest* manifest,
                  const Progress& progress) {
  PieceWriter writer(path);
  ASSIGN_OR_RETURN(manifest->database,
                   ScanDatabase(address, {}, progress,
                                [&](std::string_view pages) { return writer.Append(pages); }));
  ASSIGN_OR_RETURN(manifest->pieces, writer.Finish());
  ASSIGN_OR_RETURN(file::AtomicFile file,
                   file::AtomicFile::Create(path + kManifest, file::Existing::kKeep));
  RETURN_IF_ERROR(file.Append(ToJson(*manifest)));
  return file.Commit();
}

}  // namespace

absl::StatusOr<std::vector<Backup>> ListBackups(const std::string& folder) {
  std::error_code error;
  fs::directory_iterator entries(folder, error);
  if (error) return file::Error("read", folder, error.value());
  std::vector<Backup> backups;
  for (const fs::directory_entry& entry : entries) {
    const std::string name = entry.path().filename().string();
    if (IsBackupName(name)) backups.push_back(Load(folder, name));
  }
  std::sort(backups.begin(), backups.end(),
            [](const Backup& a, const Backup& b) { return a.name < b.name; });
  return backups;
}

absl::StatusOr<Backup> FindBackup(const std::string& folder, const std::string& name) {
  ASSIGN_OR_RETURN(std::vector<Backup> backups, ListBackups(folder));
  const auto found = std::find_if(backups.rbegin(), backups.rend(), [&](const Backup& backup) {
    return name.empty() ? backup.is_proved() : backup.name == name;
  });
  if (found != backups.rend()) return std::move(*found);
  return absl::NotFoundError(name.empty() ? Text("there is no proved backup in ", folder)
                                          : Text("there is no backup ", name, " in ", folder));
}

absl::StatusOr<Backup> TakeBackup(const std::string& address, const std::string& volume,
                                  const std::string& folder, const Progress& progress) {
  const absl::Status made = MakeFolder(folder);
  if (!made.ok() && !absl::IsAlreadyExists(made)) return made;
  Manifest manifest{.volume = volume, .begun = absl::Now(), .is_secure = rpc::IsTlsOn()};
  const std::string name = absl::FormatTime(kNameFormat, manifest.begun, absl::UTCTimeZone());
  const std::string path = folder + "/" + name;
  RETURN_IF_ERROR(MakeFolder(path));
  const absl::Status filled = Fill(address, path, &manifest, progress);
  if (filled.ok()) return Load(folder, name);
  std::error_code ignored;
  fs::remove_all(path, ignored);
  return filled;
}

absl::Status ReadBackup(const Backup& backup, const Progress& progress, const TakePages& take) {
  RETURN_IF_ERROR(backup.manifest.status());
  const Manifest& manifest = *backup.manifest;
  uint64_t bytes = 0;
  for (const Piece& piece : manifest.pieces) {
    ASSIGN_OR_RETURN(const std::string pages, ReadPiece(backup.path, piece));
    RETURN_IF_ERROR(take(pages));
    bytes += pages.size();
    if (progress) progress(bytes, manifest.database.bytes());
  }
  if (bytes == manifest.database.bytes()) return absl::OkStatus();
  return absl::DataLossError(
      Text(backup.path, " has pieces for ", bytes, " of ", manifest.database.bytes(), " bytes"));
}

}  // namespace sextant::backup
