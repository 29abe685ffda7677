// See listeners.h.
#include "frontend/listeners.h"

#include "common/base/status.h"
#include "common/rpc/tls.h"
#include "frontend/http/http_server.h"
#include "frontend/mysql/mysql_server.h"

namespace sextant::frontend {

absl::Status Listeners::Start(const std::string& http_listen, const std::string& mysql_listen,
                              HttpHandler* handler) {
  const auto tls = rpc::TlsContextInUse();
  if (!http_listen.empty()) {
    ASSIGN_OR_RETURN(http_, StartHttpServer(http_listen, {handler, tls, http_limits_}));
  }
  if (!mysql_listen.empty()) {
    ASSIGN_OR_RETURN(mysql_, StartMysqlServer(mysql_listen, {sessions_, authenticator_, tls}));
  }
  return absl::OkStatus();
}

void Listeners::Stop() {
  http_ = nullptr;
  mysql_ = nullptr;
}

}  // namespace sextant::frontend
