// A program that was written against the installed headers of the previous release. It names
// everything that they declare, and must go on compiling and linking. It is never run. Do not adapt
// it to a change of the headers, but add what they have gained when that is released.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "client/access.h"
#include "client/change_stream.h"
#include "client/errors.h"
#include "client/options.h"
#include "client/record_logs.h"
#include "client/session.h"
#include "client/types.h"
#include "client/volume.h"
#include "client/volume_types.h"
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

absl::Status UseAccess() {
  ASSIGN_OR_RETURN(const client::Access read, client::ReadLogin("login"));
  return client::UseAccess({.login = read.login, .tls_ca = "ca.pem", .tls_cert = "node.pem"});
}

absl::Status UseErrors(const absl::Status& error) {
  Use(client::IsOutcomeUnknown(error), client::Outcome::kNotCommitted, client::Outcome::kUnknown);
  const client::ErrorInfo info = client::InfoOf(error);
  return client::WithInfo(error, {.outcome = client::Outcome::kPartlyCommitted,
                                  .is_retriable = info.is_retriable,
                                  .statement_index = info.statement_index});
}

void UseReply(const client::Reply& reply) {
  Use(reply.lsn, reply.snapshot, reply.in_transaction);
  for (const client::Result& result : reply.results) {
    const std::vector<std::string>& columns = result.columns;
    Use(columns, result.rows, result.changes, result.last_insert_rowid, result.warning);
  }
  for (const client::Row& row : reply.rows()) {
    const client::Value& value = row[0];
    // The second call finds ToText by its argument.
    Use(client::ToText(value), ToText(value), std::get<int64_t>(value), std::get<double>(value),
        std::get<std::string>(value), std::get<client::Blob>(value) == client::Blob{.bytes = "b"},
        std::holds_alternative<std::monostate>(value));
  }
}

absl::Status UseSql() {
  Use(client::Preference::kWriter, client::Preference::kAny, client::Preference::kOnly);
  client::Client cluster({"127.0.0.1:7200"});
  ASSIGN_OR_RETURN(const std::string writer, cluster.FindWriter(absl::Seconds(1)));
  const std::unique_ptr<client::Session> session =
      cluster.NewSession({.preference = client::Preference::kReader,
                          .connect_patience = absl::Seconds(1),
                          .patience = absl::Seconds(1),
                          .token = 1});
  const client::Statement statement{.sql = "SELECT ?", .parameters = {1.5}, .is_script = false};
  ASSIGN_OR_RETURN(const client::Reply reply,
                   session->Execute(client::Request{.statements = {statement},
                                                    .is_atomic = true,
                                                    .timeout = absl::Seconds(1),
                                                    .as_of_lsn = 1,
                                                    .as_of_time = absl::UnixEpoch(),
                                                    .manages_users = false}));
  UseReply(reply);
  // Without the names of the fields, their order counts.
  Use(client::Request{
      {{"SELECT 1", {}, true}}, true, absl::Seconds(1), 1, absl::UnixEpoch(), false});
  Use(session->Execute("SELECT ?", {int64_t{7}}), session->QueryOne("SELECT 1"),
      session->Batch({statement}));
  session->Observe(session->token());
  Use(writer, session->in_transaction(), session->address(), session->moves());
  session->Cancel();
  return session->Transaction([](client::Session&) { return absl::OkStatus(); }, 3);
}

absl::Status UseVolume() {
  client::Volume volume({"127.0.0.1:7200"},
                        client::VolumeOptions{.preference = client::Preference::kAny,
                                              .patience = absl::Seconds(1),
                                              .append_timeout = absl::Seconds(1)});
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, volume.Facts());
  Use(facts.volume, facts.page_bytes, facts.page_count, facts.epoch, facts.vdl);
  const client::PageEdit edit{
      .page = 1, .image = "", .ranges = {{.offset = 0, .bytes = "b"}}, .base_lsn = 0};
  ASSIGN_OR_RETURN(const uint64_t lsn, volume.Append({edit}));
  volume.AppendAsync({edit}, client::Volume::Appended([](const absl::StatusOr<uint64_t>&) {}));

  const client::Moment moment{.lsn = lsn, .time = absl::UnixEpoch()};
  ASSIGN_OR_RETURN(const std::unique_ptr<client::ReadPoint> point, volume.Hold(moment));
  ASSIGN_OR_RETURN(client::Page page, volume.ReadPage(1));
  Use(point->status(), volume.ReadPage(1, *point), volume.ReadPage(1, point->lsn()), page.lsn,
      page.read_point);
  const client::Volume::TakePage take = [](uint64_t, std::string_view) { return true; };
  Use(volume.Scan(moment, take), volume.ReadPages(0, 1, lsn, take));

  const std::unique_ptr<client::LogTail> tail = volume.Tail(lsn);
  ASSIGN_OR_RETURN(const client::MiniTransaction next, tail->Next());
  for (const client::LogRecord& record : next.records) {
    Use(next.lsn, record.lsn, record.page, record.prev_page_lsn, record.epoch, record.is_image,
        record.payload);
    RETURN_IF_ERROR(client::ApplyTo(&page.bytes, record));
  }
  tail->Cancel();
  return absl::OkStatus();
}

void UseValues() {
  Use(sql::Outcome::kNotCommitted, sql::Outcome::kUnknown, sql::Outcome::kPartlyCommitted);
  const sql::Row row = {sql::Value(sql::Blob{.bytes = "b"})};
  Use(sql::ToText(row[0]), std::get<sql::Blob>(row[0]) == client::Blob{});
  Use(client::Request{.ends_sessions_of = "ann", .max_execution_time = absl::Seconds(1)});
  // Without the names of the fields, their order counts.
  Use(client::Request{
      {}, true, absl::Seconds(1), 1, absl::UnixEpoch(), false, "ann", absl::Seconds(1)});
}

void UseShape(const changes::Shape& shape) {
  const changes::TableShape& table = *shape;
  const std::vector<size_t>& key = table.key;
  const std::vector<size_t>& fields = table.fields;
  const std::optional<size_t>& rowid_column = table.rowid_column;
  Use(table.name, table.sql, key, table.has_added_key, fields, rowid_column,
      table.is_without_rowid);
  for (const changes::Column& column : table.columns) {
    const std::string& type = column.type;
    const changes::Affinity affinity = column.affinity;
    Use(column.name, type, affinity, column.is_not_null, sql::ToText(column.fill));
  }
  Use(changes::Affinity::kBlob, changes::Affinity::kText, changes::Affinity::kNumeric,
      changes::Affinity::kInteger, changes::Affinity::kReal);
}

// It overrides only what it must.
class SmallestListener : public client::ChangeListener {
 public:
  absl::Status OnSchema(changes::SchemaChange change) override {
    using Kind = changes::SchemaChange::Kind;
    Use(change.kind == Kind::kCreate, Kind::kDrop, Kind::kRename, Kind::kAlter);
    const std::vector<std::optional<size_t>>& origins = change.origins;
    Use(origins, change.before);
    UseShape(change.after);
    return absl::OkStatus();
  }
  absl::Status OnRow(changes::RowChange change) override {
    const std::optional<sql::Row>&before = change.before, &after = change.after;
    Use(before, after);
    UseShape(change.table);
    return absl::OkStatus();
  }
  absl::Status OnCommit(uint64_t, std::optional<absl::Time>) override { return absl::OkStatus(); }
};

class WholeListener final : public SmallestListener {
 public:
  absl::Status OnBegin(uint64_t) override { return absl::OkStatus(); }
  absl::Status OnPosition(uint64_t) override { return absl::OkStatus(); }
  absl::Status OnPause() override { return absl::OkStatus(); }
};

void UseChanges() {
  client::ChangeStream stream({"127.0.0.1:7200"},
                              client::ChangeOptions{.from = {.lsn = 1},
                                                    .to = {.lsn = 2},
                                                    .copy = false,
                                                    .tables = {"t"},
                                                    .name = "client",
                                                    .patience = absl::Seconds(1)});
  SmallestListener smallest;
  WholeListener whole;
  const changes::ChangeSink& sink = whole;
  const client::ChangeStream::TellPast tell_past = [](uint64_t, client::ChangeTeller&) {
    return absl::OkStatus();
  };
  Use(sink, stream.Run(smallest), stream.Run(whole, tell_past));
  stream.Cancel();
}

absl::Status UseRawVolume() {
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

absl::Status UseShardChanges() {
  client::ChangeStream stream(
      {"127.0.0.1:7200"},
      client::ChangeOptions{.from_position = "", .to_position = "", .ends_with_newest = true});
  ShardListener listener;
  return stream.Run(listener);
}

absl::Status UseSharedLogs() {
  client::RecordLogs logs({"127.0.0.1:7200"}, client::VolumeOptions{});
  ASSIGN_OR_RETURN(const std::unique_ptr<client::RecordWriter> producer, logs.Join("app"));
  Use(producer->term(), logs.Open("orders", client::OpenOptions{.replaces = uint64_t{1}}));

  const client::ReadOptions options{.follows = true,
                                    .history = "",
                                    .since = absl::UnixEpoch(),
                                    .last = uint64_t{10},
                                    .timeout = absl::Seconds(1)};
  const std::unique_ptr<client::RecordReader> reader = logs.Read("app", options);
  ASSIGN_OR_RETURN(const client::RecordBatch batch, reader->Next());
  for (const std::optional<absl::Time>& time : batch.times) Use(time);
  const client::CursorOptions cursor{.history = batch.history, .expected = batch.position};
  const std::optional<uint64_t> lost =
      client::DivergedAt(logs.SetCursor("app", "billing", batch.end, cursor));

  ASSIGN_OR_RETURN(const client::LogFacts log, logs.Describe("app"));
  Use(lost, log.is_shared, log.retention.has_limit(), log.held_by);
  return logs.SetRetention(
      "app", client::Retention{.max_age = absl::Hours(1), .max_bytes = 1, .passes_cursors = true});
}

class PositionListener : public client::ChangeListener {
 public:
  absl::Status OnPositionText(const std::string& position) override {
    return ChangeListener::OnPositionText(position);
  }
};

absl::Status ReadTwoPages(client::Volume& volume, uint64_t read_point) {
  return volume.ReadListedPages({1, 7}, read_point,
                                [](uint64_t /*page*/, std::string_view /*bytes*/) { return true; });
}

// NOLINTNEXTLINE(bugprone-exception-escape): programs of that release use std::get on a value.
int main() {
  UseValues();
  UseChanges();
  Use(UseAccess(), UseErrors(UseSql()), UseVolume(), UseRawVolume(), UseRecordLogs(),
      UseSharedLogs(), UseShardChanges());
  return 0;
}
