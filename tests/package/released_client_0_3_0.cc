// A program that was written against the installed headers of release 0.3.0. It names what they add
// to released_client.cc, and must go on compiling and linking. It is never run. Do not adapt it.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "client/change_stream.h"
#include "client/types.h"
#include "common/changes/change.h"
#include "common/sql/outcome.h"
#include "common/sql/value.h"

namespace changes = sextant::changes;
namespace client = sextant::client;
namespace sql = sextant::sql;

template <typename... Values>
void Use(const Values&...) {}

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

// NOLINTNEXTLINE(bugprone-exception-escape): programs of that release use std::get on a value.
int main() {
  UseValues();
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
  return 0;
}
