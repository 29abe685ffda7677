// SqlSessions: the seam behind a door. A compute node puts its executor there; whoever routes
// requests to nodes could put them there.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/auth/authenticator.h"
#include "common/sql/types.h"

namespace sextant::frontend {

// Ends with its last reference; what is open is rolled back then.
class SqlSession {
 public:
  virtual ~SqlSession() = default;
  // As sql::Session's.
  virtual void Execute(sql::Request request, std::shared_ptr<sql::ResponseSink> sink,
                       std::function<void()> finished) = 0;
  virtual void Cancel() = 0;
  // Not OK: the session is over, for this reason, and its transaction is rolled back.
  virtual absl::Status why_ended() const = 0;
};

class SqlSessions {
 public:
  virtual ~SqlSessions() = default;
  // For a user who has logged in: what it asks for is limited by their role, and the session ends
  // when they are no longer let in. UNAVAILABLE: this node serves no SQL now. RESOURCE_EXHAUSTED:
  // too many sessions.
  virtual absl::StatusOr<std::shared_ptr<SqlSession>> Open(std::string client,
                                                           auth::Login login) = 0;
  // Whether Open has something to open.
  virtual absl::Status CheckServing() = 0;
};

}  // namespace sextant::frontend
