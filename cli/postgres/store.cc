// See store.h.
#include "cli/postgres/store.h"

#include <zstd.h>

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::postgres {

std::string Store::Log(std::string_view part) const { return Text("postgres/", name_, "/", part); }

absl::Status Store::ReadRecords(const std::string& log, std::optional<uint64_t> from, uint64_t to,
                                const std::function<absl::Status(std::string_view)>& take) {
  const std::unique_ptr<client::RecordReader> reader = logs_.Read(log, {.position = from});
  for (;;) {
    ASSIGN_OR_RETURN(const client::RecordBatch batch, reader->Next());
    if (batch.records.empty()) return absl::OkStatus();
    uint64_t position = batch.position;
    for (const std::string& record : batch.records) {
      RETURN_IF_ERROR(take(record));
      if (++position >= to) return absl::OkStatus();
    }
  }
}

absl::StatusOr<std::optional<Catalog>> Store::LoadCatalog() {
  std::optional<Catalog> catalog;
  const absl::Status status =
      ReadRecords(Log("catalog"), {}, UINT64_MAX, [&](std::string_view record) -> absl::Status {
        ASSIGN_OR_RETURN(catalog, DecodeCatalog(record));
        return absl::OkStatus();
      });
  if (!status.ok() && !absl::IsNotFound(status)) return status;
  return catalog;
}

absl::StatusOr<Stored> Store::Load() {
  Stored stored;
  ASSIGN_OR_RETURN(stored.catalog, LoadCatalog());
  const absl::StatusOr<client::LogFacts> wal = logs_.Describe(Log("wal"));
  if (absl::IsNotFound(wal.status())) return stored;
  RETURN_IF_ERROR(wal.status());
  stored.wal_start = wal->start;
  stored.wal_end = wal->end;
  stored.wal_bytes = wal->bytes;
  if (wal->start == wal->end) return stored;
  ASSIGN_OR_RETURN(stored.last, ChunkAt(wal->end - 1));
  return stored;
}

absl::StatusOr<Stored> Store::LoadExisting() {
  ASSIGN_OR_RETURN(Stored stored, Load());
  if (stored.catalog.has_value()) return stored;
  ASSIGN_OR_RETURN(const std::vector<client::LogFacts> logs, logs_.List());
  std::vector<std::string> names;
  for (const client::LogFacts& log : logs) {
    const std::vector<std::string> parts = absl::StrSplit(log.name, '/');
    if (parts.size() == 3 && parts[0] == "postgres" && parts[2] == "catalog" && log.end > 0) {
      names.push_back(parts[1]);
    }
  }
  return absl::NotFoundError(
      Text("the volume has no PostgreSQL server named ", name_, ". ",
           names.empty() ? "Run `sextant postgres attach` first" : "Choose one with --name: ",
           absl::StrJoin(names, ", ")));
}

absl::StatusOr<WalChunk> Store::ChunkAt(uint64_t position) {
  absl::StatusOr<WalChunk> found = absl::DataLossError("the log of the WAL has become shorter");
  RETURN_IF_ERROR(ReadWal(position, position + 1, [&](const WalChunk& chunk) {
    found = chunk;
    return absl::OkStatus();
  }));
  return found;
}

absl::Status Store::ReadWal(uint64_t from, uint64_t to,
                            const std::function<absl::Status(const WalChunk&)>& take) {
  return ReadRecords(Log("wal"), from, to, [&](std::string_view record) -> absl::Status {
    ASSIGN_OR_RETURN(const WalChunk chunk, DecodeChunk(record));
    return take(chunk);
  });
}

absl::Status Store::ReadBackup(uint64_t id,
                               const std::function<absl::Status(std::string_view)>& take) {
  std::string bytes(kBackupChunkBytes, '\0');
  return ReadRecords(Log(Text("base/", id)), 0, UINT64_MAX, [&](std::string_view record) {
    const size_t size = ZSTD_decompress(bytes.data(), bytes.size(), record.data(), record.size());
    if (ZSTD_isError(size) != 0) return absl::DataLossError("the base backup is damaged");
    return take(std::string_view(bytes.data(), size));
  });
}

absl::StatusOr<Store::Writer> Store::OpenBackup(uint64_t id) {
  const std::string log = Log(Text("base/", id));
  RETURN_IF_ERROR(logs_.Delete(log));  // an interrupted DeleteAll may have left it
  return logs_.Open(log);
}

absl::Status Store::SaveCatalog(const Catalog& catalog, client::RecordWriter* writer) {
  return writer->Append({.records = {EncodeCatalog(catalog)}, .trim_before = writer->end()})
      .status();
}

absl::Status Store::AppendToBackup(std::string_view bytes, client::RecordWriter* writer) {
  client::RecordAppend append;
  std::string& record = append.records.emplace_back(ZSTD_compressBound(bytes.size()), '\0');
  const size_t size = ZSTD_compress(record.data(), record.size(), bytes.data(), bytes.size(), 1);
  if (ZSTD_isError(size) != 0) return absl::InternalError(ZSTD_getErrorName(size));
  record.resize(size);
  return writer->Append(append).status();
}

absl::Status Store::Prune(const Catalog& catalog) {
  const std::string prefix = Log("base/");
  ASSIGN_OR_RETURN(const std::vector<client::LogFacts> logs, logs_.List());
  for (const client::LogFacts& log : logs) {
    uint64_t id = 0;
    if (log.name.starts_with(prefix) && absl::SimpleAtoi(log.name.substr(prefix.size()), &id) &&
        id < catalog.next_backup_id &&
        std::ranges::count(catalog.backups, id, &BaseBackup::id) == 0) {
      RETURN_IF_ERROR(logs_.Delete(log.name));
    }
  }
  if (catalog.backups.empty()) return absl::OkStatus();
  return logs_.Trim(Log("wal"), catalog.backups.front().wal_position);
}

absl::Status Store::DeleteAll() {
  // The catalog goes last, so that the command can be repeated. Until then it lists no backup.
  ASSIGN_OR_RETURN(const Writer writer, OpenCatalog());
  ASSIGN_OR_RETURN(std::optional<Catalog> catalog, LoadCatalog());
  if (catalog.has_value()) {
    catalog->backups.clear();
    RETURN_IF_ERROR(SaveCatalog(*catalog, writer.get()));
    RETURN_IF_ERROR(logs_.Delete(Log("wal")));
    RETURN_IF_ERROR(Prune(*catalog));
  }
  return logs_.Delete(Log("catalog"));
}

}  // namespace sextant::postgres
