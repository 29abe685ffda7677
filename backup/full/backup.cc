// See backup.h.
#include "backup/full/backup.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "backup/files/sparse_file.h"
#include "backup/files/sqlite_check.h"
#include "backup/shards/merge.h"
#include "backup/store/scratch_file.h"
#include "backup/store/sealer.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/rpc/tls.h"

namespace sextant::backup {
namespace {

constexpr char kManifest[] = "/manifest.json";
constexpr char kProof[] = "/proof.json";
constexpr char kNameFormat[] = "%Y-%m-%dT%H-%M-%SZ";
constexpr size_t kChunkBytes = 16 << 20;

// Other folders in there are not ours.
bool IsBackupName(const std::string& name) {
  absl::Time time;
  return absl::ParseTime(kNameFormat, name, &time, nullptr);
}

Backup Load(const std::shared_ptr<ObjectStore>& store, const std::string& name) {
  const absl::StatusOr<std::string> text = store->Get(name + kManifest);
  return {.store = store,
          .name = name,
          .path = store->PathOf(name),
          .manifest = text.ok() ? ManifestFromJson(*text) : text.status(),
          .proof = ProofFromJson(store->Get(name + kProof).value_or(""))};
}

// Each chunk is a zstd frame of its own, so that `cat pages-* | zstd -d` gives the database, too.
absl::Status PutChunk(Target* target, const std::string& name, std::string_view pages,
                      Manifest* manifest) {
  const std::string stored = Compress(pages);
  manifest->chunks.push_back(
      {.file = absl::StrFormat("pages-%08d.zst", manifest->chunks.size() + 1),
       .stored_bytes = stored.size(),
       .stored_checksum = Crc32c(stored),
       .bytes = pages.size(),
       .checksum = Crc32c(pages)});
  return target->Put(Text(name, "/", manifest->chunks.back().file), stored);
}

absl::StatusOr<std::string> GetChunk(const Backup& backup, const Chunk& chunk) {
  const std::string name = Text(backup.name, "/", chunk.file);
  ASSIGN_OR_RETURN(const std::string stored, GetRequired(backup.store.get(), name));
  const auto damaged = [&](const auto&... how) {
    return absl::DataLossError(Text(backup.store->PathOf(name), " is damaged: ", how...));
  };
  if (stored.size() != chunk.stored_bytes) {
    return damaged("it has ", stored.size(), " of ", chunk.stored_bytes, " bytes");
  }
  if (Crc32c(stored) != chunk.stored_checksum) return damaged("its checksum differs");
  absl::StatusOr<std::string> pages = Decompress(stored);
  if (pages.ok() && pages->size() == chunk.bytes && Crc32c(*pages) == chunk.checksum) return pages;
  return damaged("its pages differ");
}

absl::Status Fill(const PageSource& source, Target* target, const std::string& name,
                  Manifest manifest, const Progress& progress) {
  std::string pending;
  const auto take = [&](std::string_view pages) {
    pending += pages;
    if (pending.size() < kChunkBytes) return absl::OkStatus();
    return PutChunk(target, name, std::exchange(pending, {}), &manifest);
  };
  ASSIGN_OR_RETURN(manifest.database, ScanPages(source, progress, take));
  if (!pending.empty()) RETURN_IF_ERROR(PutChunk(target, name, pending, &manifest));
  return target->Put(name + kManifest, ToJson(manifest));
}

// The manifest goes first, so that what remains after an error is never taken for a backup.
absl::Status Discard(Target* target, const std::string& name) {
  RETURN_IF_ERROR(target->Delete(name + kManifest));
  ASSIGN_OR_RETURN(const std::vector<StoredObject> objects, target->List(name + "/"));
  for (const StoredObject& object : objects) RETURN_IF_ERROR(target->Delete(object.name));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<Backup>> ListBackups(const std::shared_ptr<ObjectStore>& store) {
  ASSIGN_OR_RETURN(const std::set<std::string> names, store->ListFolders());
  std::vector<Backup> backups;
  for (const std::string& name : names) {
    if (IsBackupName(name)) backups.push_back(Load(store, name));
  }
  return backups;
}

absl::StatusOr<Backup> FindBackup(const std::shared_ptr<ObjectStore>& store,
                                  const std::string& name) {
  ASSIGN_OR_RETURN(std::vector<Backup> backups, ListBackups(store));
  const auto found = std::find_if(backups.rbegin(), backups.rend(), [&](const Backup& backup) {
    return name.empty() ? backup.is_verified() : backup.name == name;
  });
  if (found != backups.rend()) return std::move(*found);
  return absl::NotFoundError(Text("there is no ",
                                  name.empty() ? "verified backup" : "backup " + name, " in ",
                                  store->PathOf("")));
}

absl::StatusOr<Backup> TakeBackup(const std::string& address, const std::string& volume,
                                  const std::shared_ptr<ObjectStore>& store,
                                  const Progress& progress) {
  return TakeBackupOf(PagesOfNode(address, {}), volume, store, progress);
}

absl::StatusOr<Backup> TakeBackupOf(const PageSource& source, const std::string& volume,
                                    const std::shared_ptr<ObjectStore>& store,
                                    const Progress& progress) {
  const Manifest manifest{.volume = volume, .begun = absl::Now(), .is_secure = rpc::IsTlsOn()};
  const std::string name = absl::FormatTime(kNameFormat, manifest.begun, absl::UTCTimeZone());
  RETURN_IF_ERROR(store->CreateFolder(name));
  const absl::Status filled = Fill(source, store.get(), name, manifest, progress);
  if (filled.ok()) return Load(store, name);
  Discard(store.get(), name).IgnoreError();
  return filled;
}

absl::Status ReadBackup(const Backup& backup, const Progress& progress, const TakePages& take) {
  RETURN_IF_ERROR(backup.manifest.status());
  const Manifest& manifest = *backup.manifest;
  const uint64_t all = FileBytes(manifest.database);
  uint64_t bytes = 0;
  for (const Chunk& chunk : manifest.chunks) {
    ASSIGN_OR_RETURN(const std::string pages, GetChunk(backup, chunk));
    RETURN_IF_ERROR(take(pages));
    bytes += pages.size();
    if (progress) progress(bytes, all);
  }
  if (bytes == all) return absl::OkStatus();
  return absl::DataLossError(Text(backup.path, " has chunks for ", bytes, " of ", all, " bytes"));
}

absl::Status VerifyBackup(Backup* backup, const Progress& progress) {
  ASSIGN_OR_RETURN(const file::AtomicFile scratch,
                   CreateScratchFile(backup->store->ScratchPath(backup->name + "/restored.db")));
  absl::Status read =
      ReadBackup(*backup, progress, [&](std::string_view pages) { return scratch.Append(pages); });
  const std::string& path = scratch.partial().path();
  const bool is_sparse = read.ok() && backup->manifest->database.is_sparse;
  if (is_sparse) read = SparseFile::Open(path, progress).status();
  if (!read.ok() && !absl::IsDataLoss(read)) return read;
  if (read.ok() && !is_sparse) read = CheckIsWholeDatabase(path);
  const Proof proof{.at = absl::Now(),
                    .fault = std::string(read.message()),
                    .warning = read.ok() && !is_sparse ? FaultOfDatabase(path) : ""};
  RETURN_IF_ERROR(backup->store->Put(backup->name + kProof, ToJson(proof)));
  backup->proof = proof;
  return absl::OkStatus();
}

}  // namespace sextant::backup
