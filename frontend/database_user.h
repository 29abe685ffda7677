// USER+NAME, by which a client names a database if it has no other way to do so at its login.
#pragma once

#include <string>

#include "absl/strings/ascii.h"
#include "common/base/database.h"

namespace sextant::frontend {

// Leaves USER, and returns NAME or nothing. A server without users takes any user name, so what
// cannot be the name of a database stays in it.
inline std::string TakeDatabaseOfUser(std::string* user) {
  const size_t plus = user->find('+');
  if (plus == std::string::npos) return "";
  std::string name = absl::AsciiStrToLower(user->substr(plus + 1));
  if (!CheckDatabaseName(name).ok()) return "";
  user->erase(plus);
  return name;
}

}  // namespace sextant::frontend
