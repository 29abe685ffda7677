// MySQL's binlog events, made from the changes of commits. No I/O.
//
// A position counts the bytes of these events, so their sizes and their order must be the same on
// every node and in every release. docs/design/formats.md, "Binlog events", has the layout.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "frontend/replication/replica_value.h"
#include "frontend/replication/source.h"
#include "sql/changes/change.h"

namespace sextant::replication {

enum class EventType : uint8_t {
  kQuery = 2,
  kRotate = 4,
  kFormat = 15,
  kXid = 16,
  kTableMap = 19,
  kHeartbeat = 27,
  kInsert = 30,
  kUpdate = 31,
  kDelete = 32,
  kAnonymousGtid = 34,
};

inline constexpr uint64_t kFirstOffset = 4;
inline constexpr uint64_t kFrameBytes = 23;  // the header and the checksum

struct EventHeader {
  EventType type = EventType::kQuery;
  uint32_t seconds = 0;  // since 1970
  uint32_t server_id = 0;
  uint32_t end = 0;  // the offset behind it; 0: it has no place in the file
  bool is_artificial = false;
  bool has_checksum = true;
};
void AppendEvent(const EventHeader& header, std::string_view body, std::string* out);

// The file with the commits after an LSN: sextant-VOLUME.LSN. With 32-bit files, an LSN of more
// than 31 bits is split: sextant-VOLUME_HIGH.LOW.
std::string FileName(const Extent& extent, Lsn after);
// Takes both forms. nullopt: it is no file of this volume.
std::optional<Lsn> ParseFileName(VolumeId volume, std::string_view name);
std::string RotateBody(std::string_view file, uint64_t offset);
std::string FormatBody();

class CommitEncoder final : public changes::ChangeSink {
 public:
  using Emit = std::function<absl::Status(EventType, std::string_view body)>;
  CommitEncoder(std::string database, Emit emit, Misfits* misfits)
      : database_(std::move(database)), emit_(std::move(emit)), misfits_(*misfits) {}

  // The changes of a commit come between these two. A commit without any has no events.
  void Begin(Lsn lsn) { lsn_ = lsn; }
  absl::Status End();

  // Errors: those of `emit`, ReplicaTableOf and AppendRow.
  absl::Status OnSchema(changes::SchemaChange change) override;
  absl::Status OnRow(changes::RowChange change) override;

 private:
  struct Mapped {
    ReplicaTable table;
    uint32_t id = 0;
    std::string map;  // the body of its Table_map event
  };

  absl::StatusOr<const Mapped*> Map(const changes::TableShape& shape);
  absl::Status BeginGroup(std::string_view sql);
  absl::Status EmitRows();

  const std::string database_;
  const Emit emit_;
  Misfits& misfits_;
  std::map<std::string, Mapped> tables_;
  Lsn lsn_;
  std::set<std::string> altered_;  // the tables, in this commit
  bool is_in_transaction_ = false;
  // The Rows event under way.
  const Mapped* table_ = nullptr;
  EventType type_ = EventType::kInsert;
  std::string rows_;
};

}  // namespace sextant::replication
