// See catalog_store.h.
#include "agent/client/catalog_store.h"

#include <utility>

#include "agent/core/plan.h"
#include "agent/core/records.h"
#include "client/errors.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"

namespace sextant::fleet {
namespace {

constexpr int kUpdateAttempts = 20;

client::Value VersionValue(const Catalog& catalog) {
  return static_cast<int64_t>(catalog.stamp().version());
}
client::Value RecordValue(const Catalog& catalog) {
  return client::Blob{catalog.SerializeAsString()};
}

absl::Status CatalogError(const absl::Status& error) {
  return absl::UnavailableError(Text("the catalog is not available: ", error.message()));
}

}  // namespace

CatalogStore::CatalogStore(CatalogStamp stamp, const std::vector<std::string>& endpoints,
                           client::SessionOptions options)
    : stamp_(std::move(stamp)) {
  for (const std::string& node : endpoints) rpc::UseLoginAt(node, "");  // it has no users
  session_ = client::Client(endpoints).NewSession(options);
}

absl::StatusOr<client::Reply> CatalogStore::Run(std::string sql,
                                                std::vector<client::Value> parameters) {
  absl::StatusOr<client::Reply> reply = session_->Execute(std::move(sql), std::move(parameters));
  if (!reply.ok())
    return client::WithInfo(CatalogError(reply.status()), client::InfoOf(reply.status()));
  return reply;
}

absl::Status CatalogStore::Initialize(const Catalog& plan) {
  const Catalog first = FirstVersionOf(plan);
  const absl::StatusOr<client::Reply> stored = session_->Batch(
      {{"CREATE TABLE IF NOT EXISTS catalog(one INTEGER PRIMARY KEY, version, record)"},
       {"CREATE TABLE IF NOT EXISTS authority(one INTEGER PRIMARY KEY, pem)"},
       {"CREATE TABLE IF NOT EXISTS command_lock(one INTEGER PRIMARY KEY, id, holder, beats)"},
       {"INSERT OR IGNORE INTO catalog VALUES(1, ?1, ?2)",
        {VersionValue(first), RecordValue(first)}},
       {"INSERT OR IGNORE INTO authority VALUES(1, '')"},
       {"INSERT OR IGNORE INTO command_lock VALUES(1, 0, '', 0)"}});
  return stored.ok() ? absl::OkStatus() : CatalogError(stored.status());
}

absl::StatusOr<Catalog> CatalogStore::Read() {
  ASSIGN_OR_RETURN(const client::Reply reply, Run("SELECT record FROM catalog"));
  const client::Blob* const record =
      reply.rows().size() == 1 ? std::get_if<client::Blob>(&reply.rows()[0].front()) : nullptr;
  Catalog catalog;
  if (record == nullptr || !catalog.ParseFromString(record->bytes)) {
    return absl::DataLossError("the catalog's record is damaged: run `sextant cluster recover`");
  }
  if (IsSameCatalog(catalog.stamp(), stamp_)) return catalog;
  return absl::UnavailableError(Text(session_->address(), " serves another catalog"));
}

absl::StatusOr<Catalog> CatalogStore::Update(const CatalogChange& change, int64_t lock) {
  absl::Status failure = absl::UnavailableError("the catalog keeps changing: repeat the command");
  for (int attempt = 0; attempt < kUpdateAttempts; ++attempt) {
    ASSIGN_OR_RETURN(const Catalog before, Read());
    if (lock != 0) RETURN_IF_ERROR(CheckLock(lock));
    Catalog after = before;
    RETURN_IF_ERROR(change(&after));
    if (AreEqual(after, before)) return after;
    after.mutable_stamp()->set_version(before.stamp().version() + 1);
    const absl::StatusOr<client::Reply> reply =
        Run("UPDATE catalog SET version = ?1, record = ?2 "
            "WHERE version = ?3 AND ?4 IN (0, (SELECT id FROM command_lock))",
            {VersionValue(after), RecordValue(after), VersionValue(before), lock});
    if (reply.ok() && reply->results.front().changes == 1) return after;
    if (reply.ok()) continue;
    failure = reply.status();
    if (!client::IsOutcomeUnknown(failure)) break;
  }
  return failure;
}

absl::StatusOr<std::string> CatalogStore::ReadAuthority() {
  ASSIGN_OR_RETURN(const client::Reply reply, Run("SELECT pem FROM authority"));
  return reply.rows().empty() ? "" : client::ToText(reply.rows()[0][0]);
}

absl::Status CatalogStore::WriteAuthority(const std::string& authority) {
  RETURN_IF_ERROR(Read().status());
  return Run("UPDATE authority SET pem = ?1", {authority}).status();
}

absl::StatusOr<CommandLock> CatalogStore::ReadLock() {
  ASSIGN_OR_RETURN(const client::Reply reply,
                   Run("SELECT CAST(id AS INTEGER), holder, CAST(beats AS INTEGER) "
                       "FROM command_lock WHERE id NOT NULL AND beats NOT NULL"));
  if (reply.rows().empty()) return absl::DataLossError("the catalog has lost its lock");
  const client::Row& row = reply.rows()[0];
  const auto* const id = std::get_if<int64_t>(&row.front());
  const auto* const beats = std::get_if<int64_t>(&row.back());
  if (id == nullptr || beats == nullptr)
    return absl::DataLossError("the catalog's lock is damaged");
  return CommandLock{*id, client::ToText(row[1]), *beats};
}

absl::StatusOr<bool> CatalogStore::SwapLock(const CommandLock& expected, const CommandLock& next) {
  const absl::StatusOr<client::Reply> reply =
      Run("UPDATE command_lock SET id = ?1, holder = ?2, beats = ?3 WHERE id = ?4 AND beats = ?5",
          {next.id, next.holder, next.beats, expected.id, expected.beats});
  if (reply.ok()) return reply->results.front().changes == 1;
  if (!client::IsOutcomeUnknown(reply.status())) return reply.status();
  ASSIGN_OR_RETURN(const CommandLock now, ReadLock());
  return now == next;
}

absl::Status CatalogStore::CheckLock(int64_t lock) {
  ASSIGN_OR_RETURN(const CommandLock now, ReadLock());
  if (now.id == lock) return absl::OkStatus();
  return absl::AbortedError(
      "this command was silent for so long that another one has taken the cluster's lock");
}

absl::Status CatalogStore::InitializeEvents() {
  const absl::StatusOr<client::Reply> stored = session_->Batch(
      {{"CREATE TABLE IF NOT EXISTS events(id INTEGER PRIMARY KEY, at_ms INT NOT NULL, "
        "subject TEXT NOT NULL, text TEXT NOT NULL, is_trouble INT NOT NULL) STRICT"},
       {"CREATE TABLE IF NOT EXISTS event_baseline(one INTEGER PRIMARY KEY, record BLOB) STRICT"}});
  return stored.ok() ? absl::OkStatus() : CatalogError(stored.status());
}

// Without a baseline, the next events describe the whole cluster again.
absl::StatusOr<v1::EventBaseline> CatalogStore::ReadEventBaseline() {
  ASSIGN_OR_RETURN(const client::Reply reply, Run("SELECT record FROM event_baseline"));
  const client::Blob* const record =
      reply.rows().empty() ? nullptr : std::get_if<client::Blob>(&reply.rows()[0].front());
  v1::EventBaseline baseline;
  if (record == nullptr || !baseline.ParseFromString(record->bytes)) baseline.Clear();
  return baseline;
}

absl::Status CatalogStore::AppendEvents(const std::vector<v1::FleetEvent>& events,
                                        const v1::EventBaseline& baseline) {
  std::vector<client::Statement> statements = {
      {"REPLACE INTO event_baseline VALUES(1, ?1)", {client::Blob{baseline.SerializeAsString()}}}};
  for (const v1::FleetEvent& event : events) {
    statements.push_back(
        {"INSERT INTO events VALUES(NULL, ?1, ?2, ?3, ?4)",
         {event.at_ms(), event.subject(), event.text(), int64_t{event.is_trouble() ? 1 : 0}}});
  }
  statements.push_back(
      {"DELETE FROM events WHERE id <= (SELECT max(id) FROM events) - ?1", {kKeptEvents}});
  const absl::StatusOr<client::Reply> stored = session_->Batch(std::move(statements));
  return stored.ok() ? absl::OkStatus() : CatalogError(stored.status());
}

absl::StatusOr<std::vector<v1::FleetEvent>> CatalogStore::ReadEvents(absl::Time since,
                                                                     int64_t most) {
  std::vector<v1::FleetEvent> events;
  ASSIGN_OR_RETURN(const client::Reply tables,
                   Run("SELECT 1 FROM sqlite_schema WHERE name = 'events'"));
  if (tables.rows().empty()) return events;
  ASSIGN_OR_RETURN(const client::Reply reply,
                   Run("SELECT at_ms, subject, text, is_trouble FROM events WHERE at_ms >= ?1 "
                       "ORDER BY id DESC LIMIT ?2",
                       {absl::ToUnixMillis(since), most}));
  for (auto row = reply.rows().rbegin(); row != reply.rows().rend(); ++row) {
    v1::FleetEvent& event = events.emplace_back();
    event.set_at_ms(std::get<int64_t>((*row)[0]));
    event.set_subject(client::ToText((*row)[1]));
    event.set_text(client::ToText((*row)[2]));
    event.set_is_trouble(std::get<int64_t>((*row)[3]) != 0);
  }
  return events;
}

}  // namespace sextant::fleet
