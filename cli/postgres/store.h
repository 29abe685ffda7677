// Store: the record logs of one PostgreSQL server.
//
//   postgres/NAME/catalog   its last record is the catalog
//   postgres/NAME/wal       the WAL of all timelines, in the order of arrival
//   postgres/NAME/base/ID   a base backup: a tar archive, one zstd frame in each record
//
// `attach` opens the WAL's log and then reads the catalog. `restore` writes the catalog and then
// opens the WAL's log. So in any interleaving, the old server is either refused or fenced.
// Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/postgres/core/admission.h"
#include "client/record_logs.h"

namespace sextant::postgres {

// Of a base backup in one record, before compression. Commits wait behind at most one such record.
inline constexpr size_t kBackupChunkBytes = 512 << 10;

class Store {
 public:
  using Writer = std::unique_ptr<client::RecordWriter>;

  Store(std::vector<std::string> endpoints, std::string name)
      : logs_(std::move(endpoints)), name_(std::move(name)) {}

  const std::string& name() const { return name_; }

  // --- These fence nobody.
  absl::StatusOr<std::optional<Catalog>> LoadCatalog();
  absl::StatusOr<Stored> Load();
  // Whether the login may change the logs. It deletes one that never exists.
  absl::Status CheckWritable() { return logs_.Delete(Log("none")); }
  // The same, but NOT_FOUND with the names that exist if there is no catalog.
  absl::StatusOr<Stored> LoadExisting();
  absl::StatusOr<WalChunk> ChunkAt(uint64_t position);
  // The records in [from, to).
  absl::Status ReadWal(uint64_t from, uint64_t to,
                       const std::function<absl::Status(const WalChunk&)>& take);
  absl::Status ReadBackup(uint64_t id, const std::function<absl::Status(std::string_view)>& take);

  // --- Each of these fences the log's previous writer.
  absl::StatusOr<Writer> OpenCatalog() { return logs_.Open(Log("catalog")); }
  absl::StatusOr<Writer> OpenWal() { return logs_.Open(Log("wal")); }
  absl::StatusOr<Writer> OpenBackup(uint64_t id);

  static absl::Status SaveCatalog(const Catalog& catalog, client::RecordWriter* writer);
  static absl::Status AppendToBackup(std::string_view bytes, client::RecordWriter* writer);
  // Deletes the backups and the WAL that a stored catalog does not need. A catalog that is out of
  // date deletes nothing that a later one needs.
  absl::Status Prune(const Catalog& catalog);
  absl::Status DeleteAll();

 private:
  std::string Log(std::string_view part) const;
  absl::Status ReadRecords(const std::string& log, std::optional<uint64_t> from, uint64_t to,
                           const std::function<absl::Status(std::string_view)>& take);

  client::RecordLogs logs_;
  const std::string name_;
};

}  // namespace sextant::postgres
