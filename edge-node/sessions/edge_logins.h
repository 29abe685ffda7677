// EdgeLogins: who may come in at the edge: the users of the database, as the region that writes has
// them, who have a route.
//
// The list of users is read every second, and after a refused login. It counts for a minute more
// when no region can be asked; connections that are open stay open.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>

#include "edge-node/regions/regions.h"
#include "sql/session/user_cache.h"

namespace sextant::edge {

class EdgeLogins final : public auth::Authenticator {
 public:
  // `changed`: told on a thread of its own whenever the users are others. `routes_known`: why no
  // route is known yet; OK: they are.
  EdgeLogins(Regions* regions, bool needs_login, std::function<absl::Status()> routes_known,
             std::function<void()> changed);

  // Begins to read the users, and ends it.
  void Start();
  void Stop();
  // OK: the users are known.
  absl::Status CheckKnown() const;
  // OK: they were read within the last seconds, so a region has answered a query.
  absl::Status CheckReadLately() const;
  // Whether the last attempt failed for the edge's own login, or for the lack of one.
  bool IsEdgeRefused() const;

  // --- Authenticator
  bool IsLoginRequired() const override;
  absl::StatusOr<auth::Login> WithoutLogin() const override;
  absl::StatusOr<auth::Login> WithPassword(std::string_view user,
                                           std::string_view password) override;
  absl::StatusOr<auth::Login> WithToken(std::string_view token) override;
  absl::StatusOr<auth::Login> WithNativePassword(std::string_view user, std::string_view scramble,
                                                 std::string_view reply) override;
  absl::StatusOr<auth::Login> WithSha2Password(std::string_view user, std::string_view scramble,
                                               std::string_view reply) override;
  void ReadUsersAgain(const std::function<void(bool)>& done) override;
  absl::Status Check(const auth::Login& login) const override { return cache_.book().Check(login); }

 private:
  absl::Status CheckReadWithin(absl::Duration limit) const;
  void Refresh();
  absl::StatusOr<sql::Users> Read();
  absl::StatusOr<auth::Login> LetIn(absl::StatusOr<auth::Login> login) const;

  Regions& regions_;
  const std::function<absl::Status()> routes_known_;
  const std::function<void()> changed_;

  std::atomic<Instant> changed_at_{
      Instant::Min()};  // when it has last read other users than before

  mutable std::mutex mutex_;  // of the next two
  absl::Status trouble_;
  bool is_stopped_ = false;
  sql::UserCache cache_;  // last: its thread uses all of the above
};

}  // namespace sextant::edge
