// A program that was written against the installed headers of release 0.4.0. It names what they add
// to those of 0.3.0, and must go on compiling and linking. It is never run. Do not adapt it.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "client/change_stream.h"
#include "client/record_logs.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "sql/changes/change.h"
#include "sql/collation/collation.h"
#include "sql/request/outcome.h"
#include "sql/request/value.h"
#include "sql/sqlite/affinity.h"

namespace changes = sextant::changes;
namespace client = sextant::client;
namespace sql = sextant::sql;

template <typename... Values>
void Use(const Values&...) {}

absl::Status UseVolume() {
  client::Volume volume({"127.0.0.1:7200"}, client::VolumeOptions{.is_physical = true});
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, volume.Facts());
  Use(facts.is_raw, volume.append_transport() == client::AppendTransport::kNone,
      client::AppendTransport::kChannel, client::AppendTransport::kGrpc);
  ASSIGN_OR_RETURN(const std::unique_ptr<client::ReadPoint> point, volume.Hold());
  const client::Volume::TakeWritten take = [](uint64_t, const client::Page&) { return true; };
  const client::Volume::TakeListed list = [](uint64_t, uint64_t) { return true; };
  Use(volume.ScanWritten(0, *point, take), volume.ScanUsed(0, *point, take),
      volume.ListPages(0, *point, list));
  return volume.Free(1, 2);
}

absl::Status UseRecordLogs() {
  client::RecordLogs logs({"127.0.0.1:7200"}, client::VolumeOptions{});
  ASSIGN_OR_RETURN(const std::unique_ptr<client::RecordWriter> writer, logs.Open("orders"));
  const client::RecordAppend append{.records = {"one"}, .edits = {{.page = 1}}, .trim_before = 1};
  ASSIGN_OR_RETURN(const uint64_t position, writer->Append(append));
  writer->AppendAsync(append,
                      client::RecordWriter::Appended([](const absl::StatusOr<uint64_t>&) {}));
  Use(writer->term(), writer->start(), writer->end(), client::IsFenced(writer->Flush()));

  const std::unique_ptr<client::RecordReader> reader =
      logs.Read("orders", client::ReadOptions{.position = position, .cursor = "", .follows = true});
  ASSIGN_OR_RETURN(const client::RecordBatch batch, reader->Next());
  Use(batch.position, batch.records, batch.end, logs.Read("orders"));
  reader->Cancel();

  ASSIGN_OR_RETURN(const client::LogFacts log, logs.Describe("orders"));
  Use(log.name, log.term, log.start, log.end, log.bytes);
  for (const client::LogFacts::Cursor& cursor : log.cursors) Use(cursor.name, cursor.position);
  Use(logs.List(), logs.append_transport(), logs.Trim("orders", 1), logs.Trim("orders", 1, true),
      logs.SetCursor("orders", "billing", 1), logs.RemoveCursor("orders", "billing"));
  return logs.Delete("orders");
}

class ShardListener final : public client::ChangeListener {
 public:
  absl::Status OnSchema(changes::SchemaChange change) override {
    Use(change.after->key_index, sql::Affinity::kBlob == changes::Affinity::kBlob);
    for (const changes::SortColumn& column : change.after->key_order) {
      const changes::SortColumn::Collation collation = column.collation;
      Use(column.column, sql::IsUnicode(collation), column.is_descending);
    }
    using sql::Collation;
    Use(Collation::kBinary, Collation::kNoCase, Collation::kRightTrim, Collation::kGeneral,
        Collation::kUca400, Collation::kUca520, Collation::kUca900);
    return absl::OkStatus();
  }
  absl::Status OnRow(changes::RowChange change) override {
    changes::KeyIndex* const keys = change.keys;
    return keys->Has(*change.table, sql::Row()).status();
  }
  absl::Status OnCommit(uint64_t, std::optional<absl::Time>) override { return absl::OkStatus(); }
  absl::Status OnShardPosition(const std::string&) override { return absl::OkStatus(); }
};

int main() {
  client::ChangeStream stream(
      {"127.0.0.1:7200"},
      client::ChangeOptions{.from_position = "", .to_position = "", .ends_with_newest = true});
  ShardListener listener;
  return UseVolume().ok() && UseRecordLogs().ok() && stream.Run(listener).ok() ? 0 : 1;
}
