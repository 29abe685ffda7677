// See access.h.
#include "client/access.h"

#include <cstdlib>
#include <fstream>

#include "common/auth/authorization.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "common/rpc/tls.h"

namespace sextant::client {
namespace {

absl::StatusOr<std::string> FirstLine(const std::string& path) {
  std::ifstream file(path);
  std::string line;
  if (std::getline(file, line)) return line;
  return absl::InvalidArgumentError(
      Text("cannot read a login from ", path, ": its first line must be USER:PASSWORD"));
}

}  // namespace

absl::Status UseAccess(const Access& access) {
  std::string header;
  if (!access.login.empty()) {
    ASSIGN_OR_RETURN(header, auth::HeaderOf(access.login));
  }
  RETURN_IF_ERROR(
      rpc::UseTls({.cert = access.tls_cert, .key = access.tls_cert, .ca = access.tls_ca}));
  rpc::UseLogin(std::move(header));
  return absl::OkStatus();
}

absl::StatusOr<Access> ReadLogin(const std::string& file) {
  const char* const set = std::getenv("SEXTANT_LOGIN");
  Access access{.login = set != nullptr ? set : ""};
  if (access.login.empty() && !file.empty()) {
    ASSIGN_OR_RETURN(access.login, FirstLine(file));
  }
  return access;
}

}  // namespace sextant::client
