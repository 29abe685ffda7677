// EdgeLogins: who may come in at the edge: the users of the database, as the region that writes has
// them, who have a route.
//
// The list of users is read every second. It counts for a minute more when no region can be asked;
// connections that are open stay open.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "common/auth/user_book.h"
#include "common/run/thread.h"
#include "edge-node/regions/regions.h"

namespace sextant::edge {

class EdgeLogins final : public auth::Authenticator {
 public:
  // `changed`: told on a thread of its own whenever the users are others. `routes_known`: why no
  // route is known yet; OK: they are.
  EdgeLogins(Regions* regions, bool needs_login, std::function<absl::Status()> routes_known,
             std::function<void()> changed);
  ~EdgeLogins() override { Stop(); }

  // Begins to read the users, and ends it.
  void Start();
  void Stop();
  // OK: the users are known.
  absl::Status CheckKnown() const;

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
  absl::Status Check(const auth::Login& login) const override { return book_.Check(login); }

 private:
  void Run();
  absl::StatusOr<std::vector<auth::User>> Read();
  absl::StatusOr<auth::Login> LetIn(absl::StatusOr<auth::Login> login) const;

  Regions& regions_;
  const std::function<absl::Status()> routes_known_;
  const std::function<void()> changed_;
  auth::UserBook book_;

  mutable std::mutex mutex_;  // of what follows
  run::Condition stopped_;
  Instant read_at_ = Instant::Min();
  absl::Status trouble_;
  bool is_stopping_ = false;
  run::Thread thread_;  // last: uses all of the above
};

}  // namespace sextant::edge
