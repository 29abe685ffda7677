// See user_table.h.
#include "cli/command/user_table.h"

#include <utility>

#include "absl/strings/match.h"
#include "common/auth/user_table.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "sql/session/user_cache.h"

namespace sextant::cli {
namespace {

constexpr size_t kColumnsWithoutLimits = 4;

}  // namespace

absl::StatusOr<client::Reply> UserTable::Ask(std::string sql, std::vector<client::Value> parameters,
                                             std::string ends_sessions_of) {
  client::Request request;
  request.statements.push_back({std::move(sql), std::move(parameters)});
  request.manages_users = true;
  request.ends_sessions_of = std::move(ends_sessions_of);
  return session_.Execute(std::move(request));
}

absl::StatusOr<std::vector<auth::User>> UserTable::List() {
  return sql::ReadUsers([this](const char* query) -> absl::StatusOr<std::vector<sql::Row>> {
    ASSIGN_OR_RETURN(const client::Reply reply, Ask(query));
    return reply.rows();
  });
}

// The table gets the columns of limits only when it needs them, because the command of an earlier
// release cannot add users after that.
absl::Status UserTable::Put(const auth::User& user) {
  RETURN_IF_ERROR(Ask(auth::kMakeUserTable).status());
  RETURN_IF_ERROR(
      Ask("REPLACE INTO main._sextant_user(name, role, sha256, sha1) VALUES(?1, ?2, ?3, ?4)",
          {user.name, std::string(auth::RoleName(user.role)), client::Blob{user.secret.sha256},
           client::Blob{user.secret.sha1}})
          .status());
  const auth::LoginLimits& limits = user.limits;
  if (limits == auth::LoginLimits()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const client::Reply stored, Ask(auth::kSelectUsers));
  if (stored.rows()[0].size() == kColumnsWithoutLimits) {
    for (const char* alter : auth::kAddLimitColumns) RETURN_IF_ERROR(Ask(alter).status());
  }
  std::vector<client::Value> values = {user.name, {}, {}};
  if (limits.expires != absl::InfiniteFuture()) values[1] = absl::ToUnixSeconds(limits.expires);
  if (limits.target != auth::Target::kAny) values[2] = std::string(auth::TargetName(limits.target));
  return Ask("UPDATE main._sextant_user SET expires = ?2, target = ?3 WHERE name = ?1",
             std::move(values))
      .status();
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
