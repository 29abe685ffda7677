// See edge_node.h.
#include "edge-node/server/edge_node.h"

#include <spdlog/spdlog.h>

#include <set>
#include <utility>

#include "common/base/status.h"
#include "common/rpc/logging.h"
#include "common/rpc/tls.h"
#include "edge-node/server/edge_health.h"
#include "edge-node/server/edge_status.h"
#include "sql/session/memory_budget.h"
#include "sql/sqlite/temp_file.h"

namespace sextant::edge {
namespace {

constexpr absl::Duration kGrace = absl::Seconds(2);

RegionsOptions RegionsOptionsOf(const EdgeFlags& flags) {
  return {.router = {.margin = absl::Milliseconds(flags.margin_ms)},
          .catch_up = absl::Milliseconds(flags.catch_up_ms)};
}

}  // namespace

EdgeNode::EdgeNode(EdgeFlags flags)
    : flags_(std::move(flags)),
      regions_(RegionsOptionsOf(flags_)),
      pool_("sql", run::ThreadCount(flags_.sql_threads)),
      logins_(
          &regions_, flags_.needs_login || rpc::IsTlsOn(), [this] { return CheckRoutesKnown(); },
          [this] { UsersChanged(); }),
      sessions_(&regions_, &pool_, absl::Milliseconds(flags_.patience_ms), flags_.reads) {
  sessions_.SetAuthenticator(&logins_);
  sessions_.SetRouters([this](const auto& client) { return shards_.OpenRouter(client); });
}

absl::Status EdgeNode::Start() {
  sql::TempBudget().SetLimit(static_cast<int64_t>(flags_.sql_temp_bytes));
  ASSIGN_OR_RETURN(std::set<std::string> listed, listed_regions_.Start());
  if (!flags_.etcd.members.empty()) {
    routes_ = std::make_unique<RouteWatch>(flags_.etcd, std::move(listed), &regions_);
  }
  RETURN_IF_ERROR(databases_.Start());
  const frontend::HealthChecks health =
      MakeHealthChecks(&regions_, &logins_, [this] { return CheckRoutesKnown(); });
  frontend::HttpHandler* const http = flags_.has_no_console ? listeners_.sql_handler() : &console_;
  RETURN_IF_ERROR(
      listeners_.Start(flags_.http_listen, flags_.mysql_listen, http, flags_.listener_tls, health));
  WarnOfPlaintext();
  rpc::ServerOptions options = flags_.common.server;
  options.lets_users_in = true;  // there is nothing but the health service
  options.is_public = true;
  options.status = [this, health] {
    return StatusJson(flags_.node, &regions_, logins_, health, routes_.get(),
                      flags_.databases_file.empty() ? nullptr : &databases_);
  };
  options.checks["/health/any"] = [this, health] {
    return databases_.ServesAny() ? absl::OkStatus() : CheckServesReads(health);
  };
  ASSIGN_OR_RETURN(server_,
                   rpc::Server::Start(options, {}, nullptr, {MakeRegionMetrics(&regions_)}));
  spdlog::info("edge node listens{}",
               rpc::Fields("listen", server_->address(), "metrics", server_->metrics_address(),
                           "mysql", listeners_.mysql_address(), "http", listeners_.http_address()));
  logins_.Start();
  seconds_.Start(
      "every-second", [this] { return EverySecond(); }, EverySecond());
  return absl::OkStatus();
}

absl::Status EdgeNode::CheckRoutesKnown() const {
  return routes_ != nullptr ? routes_->CheckKnown() : absl::OkStatus();
}

void EdgeNode::UsersChanged() {
  sessions_.EndRevoked();
  WarnOfExposure();
}

void EdgeNode::WarnOfExposure() const {
  for (const std::string& listen : {flags_.http_listen, flags_.mysql_listen}) {
    if (listen.empty() || rpc::IsLocalAddress(listen) || logins_.IsLoginRequired()) continue;
    spdlog::warn(
        "ANYBODY WHO REACHES THIS EDGE MAY READ AND CHANGE EVERYTHING: it listens beyond this "
        "host, and the database has no users (docs/guides/security.md){}",
        rpc::Fields("listen", listen));
  }
}

// Plain text that nobody has asked for, in front of a secure cluster.
void EdgeNode::WarnOfPlaintext() const {
  const frontend::ListenerTls& tls = flags_.listener_tls;
  for (const auto& [protocol, listen] :
       {std::pair(frontend::kHttpProtocol, flags_.http_listen),
        std::pair(frontend::kMysqlProtocol, flags_.mysql_listen)}) {
    const bool is_settled = frontend::HasTls(tls, protocol) || tls.IsPlaintext(protocol);
    if (listen.empty() || !rpc::IsTlsOn() || is_settled) continue;
    spdlog::warn(
        "the edge has no certificate, so passwords and data of its clients are not encrypted: give "
        "--frontend-tls-cert, or confirm with --frontend-plaintext{}",
        rpc::Fields("protocol", protocol, "listen", listen));
  }
}

absl::Duration EdgeNode::EverySecond() {
  sessions_.EverySecond();
  shards_.EverySecond();
  regions_.EverySecond();
  server_->SetReady(logins_.CheckKnown().ok() && CheckRoutesKnown().ok());
  return absl::Seconds(1);
}

void EdgeNode::Stop() {
  seconds_.Stop();
  listed_regions_.Stop();
  logins_.Stop();
  // Sessions end before the servers that their answers go to.
  const absl::Status why = absl::UnavailableError("this edge is shutting down: connect again");
  sessions_.EndAll(why, kGrace);
  shards_.Stop(why);
  databases_.Stop(why, kGrace);
  pool_.Stop();
  console_.Stop();
  listeners_.Stop();
  if (server_ != nullptr) server_->Stop();
  server_ = nullptr;
}

}  // namespace sextant::edge
