// See user_change.h.
#include "cli/operations/users/user_change.h"

#include <algorithm>
#include <set>
#include <utility>

#include "cli/operations/cluster/cluster.h"
#include "cli/operations/databases/branches.h"
#include "cli/operations/users/shard_login.h"
#include "cli/operations/users/user_transaction.h"
#include "client/database_login.h"
#include "client/directory.h"
#include "client/session_admin.h"
#include "common/auth/refusal.h"
#include "common/base/database.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "local-cluster/databases.h"

namespace sextant::cli {

using auth::User;

namespace {

constexpr absl::Duration kKillUserTimeout = absl::Seconds(10);

absl::StatusOr<UserRevision> Revise(UserTable& table, const std::string& name,
                                    const ReviseUser& revise) {
  ASSIGN_OR_RETURN(std::vector<User> users, table.List());
  const auto user = std::ranges::find(users, name, &User::name);
  if (user == users.end()) {
    return absl::NotFoundError(Text("there is no user ", name, ": `sextant user list` shows them"));
  }
  UserRevision revision{.before = *user};
  ASSIGN_OR_RETURN(revision.after, revise(*user, users));
  RETURN_IF_ERROR(CheckUserChange(users, name, revision.after));
  users.erase(user);
  if (revision.after.has_value()) users.push_back(*revision.after);
  revision.users = std::move(users);
  return revision;
}

// All sessions may be taken, perhaps by this user, whose sessions then end first.
template <typename Read>
auto ReadDespite(const std::string& user, const std::vector<std::string>& nodes, const Read& read) {
  auto first = read();
  if (!absl::IsResourceExhausted(first.status())) return first;
  const auto writer = client::Directory(nodes, run::Random64()).FindWriter(kKillUserTimeout);
  if (!writer.ok()) return decltype(first)(writer.status());
  v1::KillSessionRequest request;
  request.set_user(user);
  const auto killed = client::KillSession(*writer, request, kKillUserTimeout);
  return killed.ok() && killed->sessions() > 0 ? read() : first;
}

// Whether the revision changes the branch.
absl::StatusOr<bool> MustFollow(const std::string& cluster_dir, const ListedDatabase& branch,
                                const UserRevision& revision) {
  const std::vector<std::string>& nodes = branch.view.endpoints;
  // Whoever answers at the address of a stopped node is not of this cluster.
  if (branch.running.empty()) return absl::UnavailableError("none of its nodes runs");
  const auto list = [&] { return UserTable(client::Client(nodes).NewSession().get()).List(); };
  absl::StatusOr<std::vector<User>> users = ReadDespite(revision.before.name, nodes, list);
  // The branch does not know an admin who came later, but a login may be stored with it.
  const std::string login = LoginPath(DatabasePath(cluster_dir, branch.view.name));
  if (auth::RefusesLogin(users.status()) && file::Read(login).ok()) {
    client::UseLoginOf({.nodes = nodes, .login_file = login});
    users = list();
  }
  RETURN_IF_ERROR(ByOutcome(users.status()));
  ASSIGN_OR_RETURN(const auto next, FollowParent(*users, revision, HasCertificate()));
  return next != *users;
}

absl::StatusOr<std::vector<DatabaseView>> BranchesToFollow(const GlobalOptions& options,
                                                           const UserRevision& revision) {
  std::vector<DatabaseView> following;
  if (options.has_given_endpoints() || !revision.Withdraws()) return following;
  const GlobalOptions whole = OfWholeCluster(options);
  ASSIGN_OR_RETURN(const auto databases, ClusterOf(whole)->Databases(/*with_main=*/true));
  for (const ListedDatabase& branch : BranchesBelow(databases, options.database_or_main())) {
    const absl::StatusOr<bool> follows = MustFollow(whole.dir, branch, revision);
    if (follows.value_or(false)) following.push_back(branch.view);
    if (follows.ok()) continue;
    return absl::Status(
        follows.status().code(),
        Text("nothing was changed, because the branch ", branch.view.name, " could still admit ",
             revision.before.name, ": ", follows.status().message(),
             ". Mend that or drop the branch, and repeat the command"));
  }
  return following;
}

absl::Status Follow(const DatabaseView& branch, const UserRevision& revision) {
  const auto session = client::Client(branch.endpoints).NewSession();
  return CommitUserChange(*session, revision.before.name, [&](UserTable& table) -> absl::Status {
    ASSIGN_OR_RETURN(const std::vector<User> users, table.List());
    ASSIGN_OR_RETURN(const auto next, FollowParent(users, revision, HasCertificate()));
    return table.Assign(next);
  });
}

}  // namespace

std::vector<ListedDatabase> BranchesBelow(const std::vector<ListedDatabase>& databases,
                                          const std::string& name) {
  // A local cluster lists main without its id.
  const auto key = [](VolumeId volume) { return IsNamedVolume(volume) ? volume : VolumeId(); };
  std::set<VolumeId> listed, reached;
  bool takes_orphans = false;
  for (const auto& [database, running] : databases) {
    if (database.state != "dropping") listed.insert(key(database.volume));
    if (database.name != name) continue;
    reached.insert(key(database.volume));
    takes_orphans = !database.branch.has_value();
  }
  std::vector<ListedDatabase> below;
  for (size_t known = 0; known < reached.size();) {
    known = reached.size();
    for (const ListedDatabase& each : databases) {
      if (!each.view.branch.has_value() || each.view.state == "dropping") continue;
      const VolumeId parent = key(each.view.branch->origin.volume);
      const bool is_below = reached.contains(parent) || (takes_orphans && !listed.contains(parent));
      if (is_below && reached.insert(each.view.volume).second) below.push_back(each);
    }
  }
  return below;
}

// The checks also run before the transaction, so that a refused change ends nobody's session.
absl::StatusOr<ChangedUser> ChangeUser(const GlobalOptions& options, const std::string& name,
                                       const ReviseUser& revise) {
  ASSIGN_OR_RETURN(const std::vector<std::string> nodes, ComputeEndpoints(options));
  const auto session = client::Client(nodes).NewSession();
  UserTable before(session.get());
  auto revision = ReadDespite(name, nodes, [&] { return Revise(before, name, revise); });
  RETURN_IF_ERROR(ByOutcome(revision.status()));
  ASSIGN_OR_RETURN(const auto branches, BranchesToFollow(options, *revision));
  // The change itself needs the sessions in which the shards reach each other.
  RETURN_IF_ERROR(CommitUserChange(
      *session, name == kShardUser ? "" : name, [&](UserTable& table) -> absl::Status {
        ASSIGN_OR_RETURN(revision, Revise(table, name, revise));
        return revision->after.has_value() ? table.Put(*revision->after) : table.Remove(name);
      }));
  ChangedUser changed{.before = revision->before};
  std::string failures;
  for (const DatabaseView& branch : branches) {
    const absl::Status followed = Follow(branch, *revision);
    if (followed.ok()) {
      changed.branches.push_back(branch.name);
      continue;
    }
    failures += Text(failures.empty() ? "" : "\n", "the branch ", branch.name, " may still admit ",
                     name, " as before (", followed.message(),
                     "): repeat the command with --database ", branch.name);
    changed.failure = absl::Status(followed.code(), failures);
  }
  return changed;
}

absl::Status TakeUsersOfParent(const GlobalOptions& branch, const GlobalOptions& parent) {
  ASSIGN_OR_RETURN(const std::vector<std::string> parent_nodes, ComputeEndpoints(parent));
  ASSIGN_OR_RETURN(const std::vector<User> present, PresentUsers(parent_nodes));
  ASSIGN_OR_RETURN(const std::vector<std::string> nodes, ComputeEndpoints(branch));
  const absl::StatusOr<std::vector<User>> earlier = PresentUsers(nodes);
  if (auth::RefusesLogin(earlier.status())) {
    return absl::FailedPreconditionError(
        "the branch cannot take the present users, because this login was no admin's at that "
        "point: use one that was, or `sextant backup restore --into`");
  }
  RETURN_IF_ERROR(earlier.status());
  if (*earlier == present) return absl::OkStatus();
  return ChangeUsers(branch, [&](UserTable& table) { return table.Assign(present); });
}

}  // namespace sextant::cli
