// See user_transaction.h.
#include "cli/operations/users/user_transaction.h"

#include <algorithm>
#include <iostream>

#include "common/base/format.h"
#include "common/base/status.h"

namespace sextant::cli {

using auth::Role;
using auth::User;

bool IsLastingAdmin(const User& user) {
  return user.role == Role::kAdmin && user.limits.expires == absl::InfiniteFuture();
}

void WarnIfAllAdminsExpire(const std::vector<User>& users) {
  absl::Time last = absl::InfinitePast();
  for (const User& user : users) {
    if (user.role == Role::kAdmin) last = std::max(last, user.limits.expires);
  }
  if (last == absl::InfinitePast() || last == absl::InfiniteFuture()) return;
  std::cerr << "warning: the last admin's login expires at " << UtcText(last)
            << "; from then on, users can be managed only with the cluster's certificate\n";
}

absl::Status ByOutcome(const absl::Status& status) {
  if (client::IsOutcomeUnknown(status)) return absl::DeadlineExceededError(status.message());
  return absl::IsDeadlineExceeded(status) ? absl::UnavailableError(status.message()) : status;
}

absl::Status CommitUserChange(client::Session& session, const std::string& user,
                              const UserChange& change) {
  constexpr int kCommitAttempts = 10;
  UserTable table(&session);
  for (int attempt = 1;; ++attempt) {
    absl::Status status = table.Ask("BEGIN IMMEDIATE", {}, user).status();
    if (status.ok()) status = change(table);
    if (status.ok()) status = table.Ask("COMMIT").status();
    if (session.in_transaction()) session.Execute("ROLLBACK").IgnoreError();
    // The change may have ended the session.
    if (status.ok()) WarnIfAllAdminsExpire(table.List().value_or(std::vector<User>()));
    const bool may_repeat = client::InfoOf(status).is_retriable &&
                            !client::IsOutcomeUnknown(status) && !absl::IsDeadlineExceeded(status);
    if (!may_repeat || attempt == kCommitAttempts) return ByOutcome(status);
  }
}

absl::Status ChangeUsers(const GlobalOptions& options, const UserChange& change) {
  ASSIGN_OR_RETURN(const std::vector<std::string> endpoints, ComputeEndpoints(options));
  return CommitUserChange(*client::Client(endpoints).NewSession(), /*user=*/"", change);
}

}  // namespace sextant::cli
