// The databases that a client of one port can choose from by name.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "common/auth/authenticator.h"
#include "common/base/database.h"
#include "common/base/text.h"
#include "frontend/http/http_server.h"
#include "sql/session/session_registry.h"

namespace sextant::frontend {

struct Database {
  std::string name = kMainDatabase;
  sql::SessionRegistry* sessions = nullptr;
  auth::Authenticator* authenticator = nullptr;  // null: everybody may come in
  HttpHandler* http = nullptr;
  // Keeps the pointers valid after a drop, as an open session does. Null: they outlive the servers.
  std::shared_ptr<const void> owner = nullptr;
};

// Thread-safety: from any thread, without blocking.
class OtherDatabases {
 public:
  virtual ~OtherDatabases() = default;
  virtual std::optional<Database> Find(std::string_view name) const = 0;
  virtual std::vector<Database> All() const = 0;
};

// An empty name means `own`, and the case of letters does not matter. `others` may be null.
// NOT_FOUND: there is no such database.
inline absl::StatusOr<Database> ChooseDatabase(const Database& own, const OtherDatabases* others,
                                               std::string_view name) {
  const std::string wanted = absl::AsciiStrToLower(std::string(name));
  if (wanted.empty() || wanted == own.name) return own;
  if (others == nullptr) {
    return absl::NotFoundError(
        Text("Unknown database '", name, "': this server has only ", own.name));
  }
  if (std::optional<Database> other = others->Find(wanted)) return *std::move(other);
  return absl::NotFoundError(
      Text("Unknown database '", name, "': `sextant database list` shows those that exist"));
}

}  // namespace sextant::frontend
