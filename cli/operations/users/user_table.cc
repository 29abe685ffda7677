// See user_table.h.
#include "cli/operations/users/user_table.h"

#include <map>
#include <utility>
#include <variant>

#include "absl/strings/match.h"
#include "backup/files/sparse_file.h"
#include "client/volume.h"
#include "common/auth/user_table.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/raw/layout.h"
#include "common/run/poll.h"
#include "sql/session/user_cache.h"
#include "sql/sqlite/sqlite_query.h"

namespace sextant::cli {
namespace {

constexpr size_t kColumnsWithoutLimits = 4;

}  // namespace

UserTable::UserTable(client::Session* session)
    : ask_([session](sql::Statement statement,
                     std::string ends_sessions_of) -> absl::StatusOr<std::vector<sql::Row>> {
        client::Request request;
        request.statements.push_back({std::move(statement.sql), std::move(statement.parameters)});
        request.manages_users = true;
        request.ends_sessions_of = std::move(ends_sessions_of);
        ASSIGN_OR_RETURN(const client::Reply reply, session->Execute(std::move(request)));
        return reply.rows();
      }) {}

UserTable::UserTable(sqlite3* file)
    : ask_([file](
               const sql::Statement& statement,
               const std::string& /*ends_sessions_of*/) -> absl::StatusOr<std::vector<sql::Row>> {
        std::vector<sql::Row> rows;
        sql::SqliteQuery query(file, statement.sql, statement.parameters);
        if (query.Finish(&rows) == SQLITE_OK) return rows;
        return absl::DataLossError(Text("cannot use the table of users: ", sqlite3_errmsg(file)));
      }) {}

absl::StatusOr<std::vector<sql::Row>> UserTable::Ask(std::string sql, sql::Row parameters,
                                                     std::string ends_sessions_of) {
  return ask_({std::move(sql), std::move(parameters)}, std::move(ends_sessions_of));
}

absl::StatusOr<std::vector<auth::User>> UserTable::List() {
  return sql::ReadUsers([this](const char* query) { return Ask(query); });
}

// A stored table may lack the columns of limits, and gets them when it needs them.
absl::Status UserTable::Put(const auth::User& user) {
  RETURN_IF_ERROR(Ask(auth::kMakeUserTable).status());
  RETURN_IF_ERROR(
      Ask("REPLACE INTO main._sextant_user(name, role, sha256, sha1) VALUES(?1, ?2, ?3, ?4)",
          {user.name, std::string(auth::RoleName(user.role)), client::Blob{user.secret.sha256},
           client::Blob{user.secret.sha1}})
          .status());
  const auth::LoginLimits& limits = user.limits;
  if (limits == auth::LoginLimits()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto stored, Ask(auth::kSelectUsers));
  if (stored[0].size() == kColumnsWithoutLimits) {
    for (const char* alter : auth::kAddLimitColumns) RETURN_IF_ERROR(Ask(alter).status());
  }
  std::vector<client::Value> values = {user.name, {}, {}};
  if (limits.expires != absl::InfiniteFuture()) values[1] = absl::ToUnixSeconds(limits.expires);
  if (limits.target != auth::Target::kAny) values[2] = std::string(auth::TargetName(limits.target));
  return Ask("UPDATE main._sextant_user SET expires = ?2, target = ?3 WHERE name = ?1",
             std::move(values))
      .status();
}

absl::Status UserTable::Remove(const std::string& name) {
  return Ask("DELETE FROM main._sextant_user WHERE name = ?1", {name}).status();
}

absl::Status UserTable::Assign(const std::vector<auth::User>& users) {
  ASSIGN_OR_RETURN(const std::vector<auth::User> stored, List());
  std::map<std::string, auth::User> left;
  for (const auth::User& user : stored) left.emplace(user.name, user);
  for (const auth::User& user : users) {
    const auto same_name = left.extract(user.name);
    if (same_name.empty() || same_name.mapped() != user) RETURN_IF_ERROR(Put(user));
  }
  for (const auto& [name, user] : left) RETURN_IF_ERROR(Remove(name));
  return absl::OkStatus();
}

absl::StatusOr<std::vector<auth::User>> PresentUsers(const std::vector<std::string>& nodes) {
  const absl::StatusOr<client::Page> first =
      client::Volume(nodes, {.is_physical = true}).ReadPage(0);
  if (first.ok() && backup::IsCopiedSparsely(first->bytes) && !raw::IsRawHeader(first->bytes)) {
    return std::vector<auth::User>();
  }
  // A shard refuses to show its pages, and answers SQL.
  if (absl::IsUnavailable(first.status())) return first.status();
  return UserTable(client::Client(nodes).NewSession().get()).List();
}

// Read from the volume: a mirror's status does not show it, nor that of a writer that just opened.
absl::StatusOr<int64_t> CountUsers(const std::string& address) {
  const auto session = client::Client({address}).NewSession(
      {.preference = client::Preference::kOnly, .patience = absl::Seconds(10)});
  UserTable table(session.get());
  ASSIGN_OR_RETURN(const auto tables, table.Ask(auth::kHasUserTable));
  if (std::get<int64_t>(tables[0][0]) == 0) return 0;
  ASSIGN_OR_RETURN(const auto users,
                   table.Ask(Text("SELECT count(*) FROM main.", auth::kUserTable)));
  return std::get<int64_t>(users[0][0]);
}

// A node answers a request that manages users only after it has read them again. A reader may not
// have the imported pages by then, so it is asked until it counts a user.
void AwaitImportedUsers(const std::string& writer, const std::vector<std::string>& nodes) {
  const auto enforces = [](const std::string& node) { return CountUsers(node).value_or(1) > 0; };
  if (!enforces(writer)) return;
  for (const std::string& node : nodes) {
    if (node == writer) continue;
    run::PollUntil(absl::Seconds(10), absl::Milliseconds(20), [&] { return enforces(node); });
  }
}

absl::StatusOr<absl::Time> ParseExpiry(const std::string& text, absl::Time now) {
  if (absl::EqualsIgnoreCase(text, "never")) return absl::InfiniteFuture();
  constexpr char kExpected[] =
      "a period such as 30d or 12h, a date such as 2030-01-31, a time such as "
      "2030-01-31T18:00:00Z, or never";
  const absl::StatusOr<absl::Time> time =
      ParsePointInTime(text, now, kExpected, BarePeriod::kAfterNow);
  if (!time.ok()) return absl::InvalidArgumentError(Text("--expires: ", time.status().message()));
  if (*time <= now) {
    return absl::InvalidArgumentError(
        Text("--expires ", text, " is not in the future: it is ", UtcText(now), " now"));
  }
  return absl::UnixEpoch() + absl::Ceil(*time - absl::UnixEpoch(), absl::Seconds(1));
}

}  // namespace sextant::cli
