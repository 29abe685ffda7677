// See listeners.h.
#include "frontend/listeners.h"

#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/tls.h"
#include "frontend/http/http_server.h"

namespace sextant::frontend {
namespace {

absl::StatusOr<std::shared_ptr<rpc::TlsContext>> ContextForClients(const ListenerTls& tls) {
  if (tls.cert.empty()) return rpc::TlsContextInUse();
  auto own = rpc::TlsContext::Make({.cert = tls.cert, .key = tls.key.empty() ? tls.cert : tls.key});
  if (own.ok()) return own;
  return absl::InvalidArgumentError(
      Text(own.status().message(),
           ". The ports for clients need a certificate and its key in PEM, without a passphrase"));
}

}  // namespace

bool HasTls(const ListenerTls& tls, std::string_view protocol) {
  return !tls.IsPlaintext(protocol) && (!tls.cert.empty() || !rpc::TlsInUse().cert.empty());
}

absl::Status Listeners::Start(const std::string& http_listen, const std::string& mysql_listen,
                              HttpHandler* handler, const ListenerTls& tls, HealthChecks health,
                              replication::Source* binlog) {
  ASSIGN_OR_RETURN(const std::shared_ptr<rpc::TlsContext> context, ContextForClients(tls));
  const auto tls_of = [&](const char* protocol) {
    return HasTls(tls, protocol) ? context : nullptr;
  };
  health_ = std::make_unique<HealthHandler>(std::move(health), handler);
  by_name_ = std::make_unique<DatabaseHandler>(
      Database{database_, sessions_, authenticator_, health_.get()}, others_);
  if (!http_listen.empty()) {
    ASSIGN_OR_RETURN(
        http_, StartHttpServer(http_listen, {by_name_.get(), tls_of(kHttpProtocol), http_limits_}));
  }
  if (!mysql_listen.empty()) {
    ASSIGN_OR_RETURN(mysql_, StartMysqlServer(mysql_listen, {.sessions = sessions_,
                                                             .authenticator = authenticator_,
                                                             .tls = tls_of(kMysqlProtocol),
                                                             .database = database_,
                                                             .others = others_,
                                                             .binlog = binlog}));
  }
  return absl::OkStatus();
}

void Listeners::Stop() {
  http_ = nullptr;
  mysql_ = nullptr;
}

}  // namespace sextant::frontend
