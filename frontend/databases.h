// The databases that a client of one port can choose from by name.
#pragma once

#include <string>
#include <string_view>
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
};

// Thread-safety: from any thread, without blocking. What it returns stays valid as long as the
// servers run, also when the database is dropped.
class OtherDatabases {
 public:
  virtual ~OtherDatabases() = default;
  virtual const Database* Find(std::string_view name) const = 0;  // null: there is none
  virtual std::vector<const Database*> All() const = 0;
};

// An empty name means `own`, and the case of letters does not matter. `others` may be null.
// NOT_FOUND: there is no such database.
inline absl::StatusOr<const Database*> ChooseDatabase(const Database& own,
                                                      const OtherDatabases* others,
                                                      std::string_view name) {
  const std::string wanted = absl::AsciiStrToLower(std::string(name));
  if (wanted.empty() || wanted == own.name) return &own;
  if (others == nullptr) {
    return absl::NotFoundError(
        Text("Unknown database '", name, "': this server has only ", own.name));
  }
  if (const Database* other = others->Find(wanted)) return other;
  return absl::NotFoundError(
      Text("Unknown database '", name, "': `sextant database list` shows those that exist"));
}

}  // namespace sextant::frontend
