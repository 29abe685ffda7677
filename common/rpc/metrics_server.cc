// cpp-httplib around prometheus-cpp's registry and text format. See metrics_server.h.
#include "common/rpc/metrics_server.h"

#include <httplib.h>
#include <prometheus/collectable.h>
#include <prometheus/text_serializer.h>

#include <algorithm>
#include <atomic>
#include <iterator>
#include <thread>

#include "common/base/host_port.h"
#include "common/base/text.h"
#include "common/channel/sockets.h"
#include "common/rpc/cannot_listen.h"
#include "common/rpc/log_queue.h"
#include "common/rpc/metric_values.h"
#include "common/run/thread.h"
#include "common/run/watchdog.h"

namespace sextant::rpc {
namespace {

constexpr int kThreads = 2;  // a scraper and a curious person

// They need no lock that a stuck thread could hold.
std::vector<prometheus::MetricFamily> ProcessMetrics(const std::vector<std::string>& stuck) {
  prometheus::MetricFamily parts{"sextant_stuck_parts",
                                 "1 for each thread, pool or disk that the watchdog finds stuck",
                                 prometheus::MetricType::Gauge,
                                 {}};
  for (const std::string& part : stuck) {
    parts.metric.push_back(MetricValue(parts.type, 1, {{"part", part}}));
  }
  if (stuck.empty()) parts.metric.push_back(MetricValue(parts.type, 0, {{"part", ""}}));
  return {parts, Total("sextant_log_dropped_lines_total",
                       "Log lines that standard error did not take", DroppedLogLines())};
}

class MetricsServerImpl : public MetricsServer {
 public:
  MetricsServerImpl(std::vector<std::shared_ptr<prometheus::Collectable>> collectables,
                    std::function<std::string()> status)
      : collectables_(std::move(collectables)), status_(std::move(status)) {}

  ~MetricsServerImpl() override {
    server_.stop();
    if (thread_.joinable()) thread_.join();
  }

  void AddCheck(const std::string& path, const std::function<absl::Status()>& check) {
    server_.Get(path, [check](const httplib::Request&, httplib::Response& response) {
      absl::Status health = run::CheckNothingIsStuck();  // The check itself may need a lock.
      if (health.ok()) health = check();
      response.status = health.ok() ? 200 : 503;
      response.set_content(Text(health.ok() ? "ok" : health.message(), "\n"), "text/plain");
    });
  }

  bool Listen(const std::string& host, int port) {
    server_.new_task_queue = [] { return new httplib::ThreadPool(kThreads); };
    // The library's own choice is SO_REUSEPORT, which lets two processes share a port unseen.
    server_.set_socket_options([](socket_t socket) {
      const int on = 1, off = 0;
      setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
      setsockopt(socket, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);  // fails for IPv4
    });
    server_.set_keep_alive_timeout(1);  // seconds; an idle scraper must not hold up a stop
    server_.Get("/metrics", [this](const httplib::Request&, httplib::Response& response) {
      response.set_content(Serialize(), "text/plain; version=0.0.4; charset=utf-8");
    });
    if (status_ != nullptr) {
      server_.Get("/status", [this](const httplib::Request&, httplib::Response& response) {
        response.set_content(status_(), "application/json");
      });
    }
    for (const std::string& candidate : channel::HostsToListenAt(host)) {
      if (port_ <= 0) port_ = Bind(candidate, port);
    }
    if (port_ <= 0) return false;
    thread_ = run::Thread("metrics", [this] {
      server_.listen_after_bind();
      has_ended_ = true;
    });
    // A stop() before the loop runs would be forgotten.
    while (!server_.is_running() && !has_ended_) std::this_thread::yield();
    return !has_ended_;
  }

  int port() const override { return port_; }

 private:
  // The port, or -1.
  int Bind(const std::string& host, int port) {
    if (port == 0) return server_.bind_to_any_port(host);
    return server_.bind_to_port(host, port) ? port : -1;
  }

  std::string Serialize() {
    const std::vector<std::string> stuck = run::StuckParts();
    std::vector<prometheus::MetricFamily> families = ProcessMetrics(stuck);
    // The scrape that is still running may wait for a lock of a stuck thread.
    if (scrapes_++ == 0 || stuck.empty()) {
      for (const auto& collectable : collectables_) {
        std::ranges::move(collectable->Collect(), std::back_inserter(families));
      }
    }
    --scrapes_;
    return prometheus::TextSerializer().Serialize(families);
  }

  const std::vector<std::shared_ptr<prometheus::Collectable>> collectables_;
  const std::function<std::string()> status_;
  httplib::Server server_;
  run::Thread thread_;
  std::atomic<bool> has_ended_ = false;
  std::atomic<int> scrapes_ = 0;  // that are running
  int port_ = -1;
};

}  // namespace

absl::StatusOr<std::unique_ptr<MetricsServer>> MetricsServer::Start(
    const std::string& listen, std::vector<std::shared_ptr<prometheus::Collectable>> collectables,
    std::function<std::string()> status, const HealthPaths& checks) {
  const std::optional<HostPort> at = ParseHostPort(listen);
  if (!at) {
    return absl::InvalidArgumentError(
        Text("cannot serve metrics at \"", listen, "\": it is not HOST:PORT"));
  }
  auto server = std::make_unique<MetricsServerImpl>(std::move(collectables), std::move(status));
  for (const auto& [path, check] : checks) server->AddCheck(path, check);
  if (!server->Listen(at->host, at->port)) return CannotListen(listen);
  return std::unique_ptr<MetricsServer>(std::move(server));
}

}  // namespace sextant::rpc
