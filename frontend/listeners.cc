// See listeners.h.
#include "frontend/listeners.h"

#include <utility>

#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/local_address.h"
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

absl::Status CheckListenersAreClosed(const std::string& http_listen,
                                     const std::string& mysql_listen, const ListenerTls& tls,
                                     bool needs_login) {
  for (const auto& [protocol, listen] :
       {std::pair(kHttpProtocol, http_listen), std::pair(kMysqlProtocol, mysql_listen)}) {
    if (!ParseHostPort(listen).has_value() || rpc::IsLocalAddress(listen)) continue;
    const bool is_settled = HasTls(tls, protocol) || tls.IsPlaintext(protocol);
    const bool has_logins = needs_login || rpc::IsTlsOn();
    if (is_settled && has_logins) continue;
    const char* const remedy =
        is_settled   ? "without a login while there are no users: give --require-login"
        : has_logins ? "without TLS: give --frontend-tls-cert or --frontend-plaintext"
                     : "without TLS: give --tls-cert and --tls-ca";
    return absl::InvalidArgumentError(
        Text("--", protocol, "-listen ", listen, " would admit other hosts ", remedy,
             ", or accept that with --insecure or SEXTANT_INSECURE=true"));
  }
  return absl::OkStatus();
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
