// Store: the record logs of one PostgreSQL server.
//
//   postgres/NAME/catalog   its last record is the catalog
//   postgres/NAME/policy    its last record says when backups are taken, and how long they stay
//   postgres/NAME/wal       the WAL of all timelines, in the order of arrival
//   postgres/NAME/base/ID   a base backup: a tar archive, one zstd frame in each record,
//                           and then one record for each configuration file outside the archive
//   postgres/NAME/requests  no records; its cursors are requests to the running `attach`
//
// `attach` opens the WAL's log and then reads the catalog. `restore` and `promote` write the
// catalog and then open the WAL's log. So in any interleaving, the old server is either refused or
// fenced. Thread-safe.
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
#include "client/record_logs.h"
#include "postgres/core/admission.h"

namespace sextant::postgres {

// Of a base backup in one record, before compression. Commits wait behind at most one such record.
inline constexpr size_t kBackupChunkBytes = 512 << 10;

class Store {
 public:
  using Writer = std::unique_ptr<client::RecordWriter>;

  Store(client::RecordLogs logs, std::string name)
      : logs_(std::move(logs)), name_(std::move(name)) {}

  const std::string& name() const { return name_; }

  // --- These fence nobody.
  absl::StatusOr<std::optional<ServerCatalog>> LoadCatalog();
  absl::StatusOr<std::optional<BackupPolicy>> LoadPolicy();
  absl::StatusOr<Stored> Load();
  // The same, but NOT_FOUND with the names that exist if there is no catalog.
  absl::StatusOr<Stored> LoadExisting();
  // The other names under which the volume has later WAL of the same server.
  absl::StatusOr<std::vector<std::string>> NewerNames(const Stored& stored);
  // Whether the login may change the logs. It deletes one that never exists.
  absl::Status CheckWritable() { return logs_.Delete(Log("none")); }
  absl::StatusOr<WalChunk> ChunkAt(uint64_t position);
  // The records in [from, to), for as long as `take` returns true.
  absl::Status ReadWal(uint64_t from, uint64_t to,
                       const std::function<absl::StatusOr<bool>(const WalChunk&)>& take);
  absl::Status ReadBackup(uint64_t id, const std::function<absl::Status(std::string_view)>& take);

  // --- Requests. A cursor needs no free space, and an idle server writes nothing for them.
  // Asks for a base backup with at least that id; 0 asks for none. Returns whether an `attach`
  // that streams WAL has taken the request in time.
  absl::StatusOr<bool> Request(uint64_t backup_id, absl::Duration timeout);
  // Whether a server is attached now. It takes some seconds to find that none is.
  absl::StatusOr<bool> IsAttached();
  absl::Status OfferRequests() { return logs_.Open(Log("requests")).status(); }
  // Takes all requests, and returns the highest id.
  absl::StatusOr<uint64_t> TakeRequests();

  // --- Each of these fences the log's previous writer.
  absl::StatusOr<Writer> OpenCatalog() { return logs_.Open(Log("catalog")); }
  absl::StatusOr<Writer> OpenWal() { return logs_.Open(Log("wal")); }
  absl::StatusOr<Writer> OpenBackup(uint64_t id);
  absl::Status SavePolicy(const BackupPolicy& policy);

  static absl::Status SaveCatalog(const ServerCatalog& catalog, client::RecordWriter* writer);
  // For a volume without space for a catalog. The fence applies to the last stored catalog.
  absl::Status SaveFenceAsCursor(const RestoreFence& fence);
  static absl::Status AppendToBackup(std::string_view bytes, client::RecordWriter* writer);
  // Deletes the backups and the WAL that a catalog does not need. That takes no space, and the
  // catalog need not be stored: Load leaves out backups whose WAL is gone. A catalog that is out of
  // date deletes nothing that a later one needs.
  absl::Status Prune(const ServerCatalog& catalog);
  absl::Status DeleteAll();

 private:
  std::string Log(std::string_view part) const;
  absl::StatusOr<std::vector<std::string>> Names();
  // A missing log is an empty one.
  absl::StatusOr<client::LogFacts> Describe(std::string_view part);
  absl::Status ReadRecords(
      const std::string& log, std::optional<uint64_t> from,
      const std::function<absl::StatusOr<bool>(uint64_t position, std::string_view)>& take);

  client::RecordLogs logs_;
  const std::string name_;
};

}  // namespace sextant::postgres
