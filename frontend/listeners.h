// Listeners: the ports at which a compute node or an edge accepts SQL clients.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "common/auth/authenticator.h"
#include "frontend/http/database_handler.h"
#include "frontend/http/health_handler.h"
#include "frontend/http/hrana_handler.h"
#include "frontend/http/http_flags.h"
#include "frontend/listeners_tls.h"
#include "frontend/mysql/mysql_server.h"
#include "frontend/planetscale/planetscale_handler.h"
#include "frontend/server.h"
#include "sql/session/session_registry.h"

namespace sextant::frontend {

// Whether the port of `protocol` speaks TLS.
bool HasTls(const ListenerTls& tls, std::string_view protocol);

// INVALID_ARGUMENT: a port would admit other hosts without a login, or in plain text that nobody
// has asked for. `needs_login`: --require-login. Call it once TLS is set up.
absl::Status CheckListenersAreClosed(const std::string& http_listen,
                                     const std::string& mysql_listen, const ListenerTls& tls,
                                     bool needs_login);

class Listeners {
 public:
  // `sessions` and `authenticator` are those of `database`. They and `others` outlive it.
  Listeners(sql::SessionRegistry* sessions, auth::Authenticator* authenticator,
            const HttpFlags& http = {}, std::string database = kMainDatabase,
            const OtherDatabases* others = nullptr)
      : database_(std::move(database)),
        others_(others),
        sessions_(sessions),
        authenticator_(authenticator),
        http_limits_{.idle = std::chrono::seconds(http.idle_timeout_s)},
        hrana_(sessions, authenticator, http.base_url),
        planetscale_(sessions, &hrana_, authenticator) {
    planetscale_.SetDatabase(database_);
  }

  // Serves libSQL's and PlanetScale's paths.
  HttpHandler* sql_handler() { return &planetscale_; }
  // Listens at each address that is not empty. `handler` gets all HTTP requests but the health
  // checks: sql_handler(), or one that passes SQL on to it. `binlog`: see MysqlOptions.
  absl::Status Start(const std::string& http_listen, const std::string& mysql_listen,
                     HttpHandler* handler, const ListenerTls& tls, HealthChecks health,
                     replication::Source* binlog = nullptr);
  // Drops all connections. Their sessions must have ended before.
  void Stop();

  // As bound; empty: it does not listen.
  std::string http_address() const { return http_ != nullptr ? http_->address() : ""; }
  std::string mysql_address() const { return mysql_ != nullptr ? mysql_->address() : ""; }

 private:
  const std::string database_;
  const OtherDatabases* const others_;
  sql::SessionRegistry* const sessions_;
  auth::Authenticator* const authenticator_;
  const HttpLimits http_limits_;
  HranaHandler hrana_;
  PlanetscaleHandler planetscale_;
  std::unique_ptr<HealthHandler> health_;
  std::unique_ptr<DatabaseHandler> by_name_;
  std::unique_ptr<Server> http_, mysql_;
};

}  // namespace sextant::frontend
