// Start and stop of the gRPC and metrics ports, the ready file, signals. See server.h.
#include "common/rpc/server.h"

#include <fcntl.h>
#include <grpcpp/ext/proto_server_reflection_plugin.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/health_check_service_interface.h>
#include <poll.h>
#include <prometheus/registry.h>
#include <pthread.h>
#include <signal.h>
#include <spdlog/spdlog.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <mutex>
#include <nlohmann/json.hpp>

#include "absl/synchronization/mutex.h"
#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/channel/peer_account.h"
#include "common/channel/shared_port.h"
#include "common/file/atomic_file.h"
#include "common/json/json_text.h"
#include "common/rpc/cannot_listen.h"
#include "common/rpc/channel.h"
#include "common/rpc/checked_tls.h"
#include "common/rpc/grpc_probe.h"
#include "common/rpc/logging.h"
#include "common/rpc/metric_values.h"
#include "common/rpc/metrics_server.h"
#include "common/rpc/ping_timeout.h"
#include "common/rpc/tls.h"
#include "common/run/clock.h"
#include "common/run/periodic_task.h"
#include "common/run/process_limits.h"
#include "common/run/watchdog.h"

namespace sextant::rpc {
namespace {

// When the certificates of this process end (tls.h). Its nodes refuse each other from then on.
std::vector<prometheus::MetricFamily> CertificateMetrics() {
  const std::optional<absl::Time> expiry = ExpiryOfTlsInUse();
  if (!expiry.has_value()) return {};
  return {Gauge("sextant_certificate_expiry_timestamp_seconds",
                "Expiry time of this node's certificate or its authority's, whichever is earlier",
                static_cast<uint64_t>(absl::ToUnixSeconds(*expiry))),
          Gauge("sextant_certificate_is_refused",
                "1 while this node's TLS files fail its checks, so that it uses the previous ones",
                TlsFilesRefusal().ok() ? 0 : 1)};
}

std::vector<prometheus::MetricFamily> ClockMetrics() {
  const double seconds = absl::ToDoubleSeconds(run::WallTime() - absl::UnixEpoch());
  return {{"sextant_clock_seconds",
           "Unix time by this node's clock",
           prometheus::MetricType::Gauge,
           {MetricValue(prometheus::MetricType::Gauge, seconds)}}};
}

absl::Status CheckAddress(const std::string& flag, const std::string& address) {
  if (IsGrpcTarget(address)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text(flag, " \"", address, "\" is not HOST:PORT, for example 127.0.0.1:7001"));
}

// Written aside and renamed: whoever sees the file sees all of it.
absl::Status WriteReadyFile(const std::string& path, const std::string& listen,
                            const std::string& metrics) {
  const nlohmann::json ready = {{"listen", listen}, {"metrics", metrics}, {"pid", getpid()}};
  const absl::Status written = file::WriteAtomically(path, JsonText(ready) + "\n", file::kPublic);
  if (written.ok()) return written;
  return absl::UnavailableError(Text("no ready file: ", View(written.message())));
}

// Closes the connections of strangers, and passes the others on.
channel::SharedPort::Taker RefusingStrangers(channel::SharedPort::Taker take) {
  return [take = std::move(take)](int fd) {
    if (!channel::IsStranger(fd)) return take(fd);
    static std::atomic<bool> has_warned = false;
    const std::optional<uid_t> account = channel::AccountOfPeer(fd);
    if (account.has_value() && !has_warned.exchange(true)) {
      spdlog::warn(
          "refusing the connections of other accounts; `sextant cluster up --insecure` admits "
          "them{}",
          Fields("uid", *account));
    }
    // Unread bytes would turn the end into a reset, which clients do not explain.
    std::array<char, 4096> unread{};
    recv(fd, unread.data(), unread.size(), MSG_DONTWAIT);
    close(fd);
  };
}

class ServerImpl : public Server {
 public:
  ~ServerImpl() override { Stop(); }

  absl::Status Listen(const ServerOptions& options, const std::vector<grpc::Service*>& services) {
    grpc::EnableDefaultHealthCheckService(true);
    grpc::reflection::InitProtoReflectionServerBuilderPlugin();
    grpc::ServerBuilder builder;
    int port = 0;
    std::shared_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor;
    const bool is_tcp = !options.listen.starts_with("unix:");
    const auto credentials = ServerCredentials(!options.lets_users_in);
    const bool checks_accounts = channel::IsOwnerOnly() && !options.is_public;
    if (checks_accounts) RETURN_IF_ERROR(channel::CheckAccountsAreKnown());
    if ((options.take_frames != nullptr || checks_accounts) && is_tcp) {
      absl::StatusOr<std::unique_ptr<channel::SharedPort>> shared =
          channel::SharedPort::Listen(options.listen);
      if (!shared.ok()) return CannotListen(options.listen);
      shared_port_ = *std::move(shared);
      port = shared_port_->port();
      acceptor = builder.experimental().AddExternalConnectionAcceptor(
          grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD, credentials);
    } else {
      builder.AddListeningPort(options.listen, credentials, &port);
    }
    builder.SetMaxReceiveMessageSize(kMaxMessageBytes);
    builder.SetMaxSendMessageSize(-1);  // no limit: a message of the log holds whole commits
    // Without this two servers may share one port, each with half of the connections.
    builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
    builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, options.keepalive_interval_ms);
    for (const char* name : kPingTimeoutArguments) {
      builder.AddChannelArgument(name, options.keepalive_timeout_ms);
    }
    // Accept the keepalive pings that MakeChannel's clients send, however often.
    builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 100);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, 0);
    for (grpc::Service* service : services) builder.RegisterService(service);
    server_ = builder.BuildAndStart();
    if (server_ == nullptr || port == 0) {
      return CannotListen(options.listen);
    }
    address_ = WithPort(options.listen, port);
    if (!IsTlsOn() && !options.lets_users_in && !IsLocalAddress(address_)) {
      spdlog::warn(
          "ANYBODY WHO REACHES THIS NODE MAY READ AND CHANGE WHAT IT STORES: it listens "
          "beyond this host, without TLS (docs/guides/security.md){}",
          Fields("listen", address_));
    }
    SetReady(false);
    if (shared_port_ != nullptr) {
      const channel::SharedPort::Taker take_grpc = [acceptor](int fd) {
        grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters connection;
        connection.fd = fd;
        // Current versions of gRPC demand a descriptor here, although they do nothing with it.
        connection.listener_fd = fd;
        acceptor->HandleNewConnection(&connection);
      };
      const auto& take_frames = options.take_frames != nullptr ? options.take_frames : take_grpc;
      shared_port_->Serve(checks_accounts ? RefusingStrangers(take_frames) : take_frames,
                          checks_accounts ? RefusingStrangers(take_grpc) : take_grpc);
    }
    if (run::IsWatching()) StartProbe();
    return absl::OkStatus();
  }

  absl::Status ExposeMetrics(const ServerOptions& options,
                             std::shared_ptr<prometheus::Registry> metrics,
                             std::vector<std::shared_ptr<prometheus::Collectable>> collectables) {
    if (metrics != nullptr) collectables.push_back(std::move(metrics));
    collectables.push_back(LiveMetrics(CertificateMetrics));
    collectables.push_back(LiveMetrics(ClockMetrics));
    ASSIGN_OR_RETURN(metrics_, MetricsServer::Start(options.metrics_listen, std::move(collectables),
                                                    options.status, options.checks));
    metrics_address_ = WithPort(options.metrics_listen, metrics_->port());
    return absl::OkStatus();
  }

  const std::string& address() const override { return address_; }
  const std::string& metrics_address() const override { return metrics_address_; }

  void SetReady(bool is_ready) override {
    is_ready_ = is_ready;
    UpdateHealth();
    sd_notify(0, is_ready ? "READY=1\nSTATUS=Serves" : "STATUS=Does not serve");
  }

  void Stop(int grace_ms) override {
    std::lock_guard lock(stop_mutex_);
    if (is_stopped_) return;
    is_stopped_ = true;
    probe_.Stop();
    shared_port_.reset();
    if (server_ != nullptr) {
      server_->GetHealthCheckService()->Shutdown();
      server_->Shutdown(std::chrono::system_clock::now() + std::chrono::milliseconds(grace_ms));
      server_->Wait();
    }
    metrics_.reset();
  }
  void Stop() { Stop(kDefaultGraceMs); }

 private:
  static constexpr int kDefaultGraceMs = 3000;

  void StartProbe() {
    probe_.Start("grpc-probe", [this, probe = GrpcProbe()]() mutable {
      UpdateHealth();
      probe.PassTokens();
      return run::Watched::kBeatInterval;
    });
  }

  void UpdateHealth() {
    const std::lock_guard lock(health_mutex_);
    const bool serves = is_ready_ && run::StuckParts().empty();
    if (std::exchange(serves_, serves) != serves) {
      server_->GetHealthCheckService()->SetServingStatus(serves);
    }
  }

  std::unique_ptr<channel::SharedPort> shared_port_;  // unless the port is gRPC's alone
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<MetricsServer> metrics_;
  std::string address_;
  std::string metrics_address_;
  std::mutex stop_mutex_;
  bool is_stopped_ = false;
  std::atomic<bool> is_ready_ = false;
  std::mutex health_mutex_;
  std::optional<bool> serves_;  // what the health service was last told; guarded by health_mutex_
  run::PeriodicTask probe_;
};

sigset_t StopSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  return signals;
}

// Known by its descriptor, whatever it is called by now.
class WatchedFolder {
 public:
  explicit WatchedFolder(std::string path)
      : path_(std::move(path)),
        fd_(open(path_.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)),
        was_missing_(fd_ < 0 && errno == ENOENT && !path_.empty()) {}
  WatchedFolder(const WatchedFolder&) = delete;
  ~WatchedFolder() {
    if (fd_ >= 0) close(fd_);
  }
  bool is_deleted() const {
    struct stat info;
    return was_missing_ || (fd_ >= 0 && fstat(fd_, &info) == 0 && info.st_nlink == 0);
  }
  const std::string& path() const { return path_; }

 private:
  const std::string path_;
  const int fd_;
  const bool was_missing_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Server>> Server::Start(
    const ServerOptions& options, const std::vector<grpc::Service*>& services,
    std::shared_ptr<prometheus::Registry> metrics,
    std::vector<std::shared_ptr<prometheus::Collectable>> collectables) {
  RETURN_IF_ERROR(CheckAddress("listen address", options.listen));
  // A file left by an earlier process would name ports that nobody serves.
  if (!options.ready_file.empty()) std::remove(options.ready_file.c_str());
  auto server = std::make_unique<ServerImpl>();
  RETURN_IF_ERROR(server->Listen(options, services));
  if (!options.metrics_listen.empty()) {
    RETURN_IF_ERROR(CheckAddress("metrics address", options.metrics_listen));
    RETURN_IF_ERROR(server->ExposeMetrics(options, std::move(metrics), std::move(collectables)));
  }
  if (!options.ready_file.empty()) {
    RETURN_IF_ERROR(
        WriteReadyFile(options.ready_file, server->address(), server->metrics_address()));
  }
  return std::unique_ptr<Server>(std::move(server));
}

void PrepareServerProcess() {
  run::RaiseOpenFileLimit();
  const sigset_t signals = StopSignals();
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  signal(SIGPIPE, SIG_IGN);  // a peer that hangs up is an error of that call, not of the process
  // Debian builds Abseil with its lock-order checker on; gRPC's locks pay for it on every message.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

std::string ReadyFolder(const ServerOptions& options) {
  if (options.ready_file.empty()) return "";
  return std::filesystem::absolute(options.ready_file).parent_path().string();
}

int WaitForStopSignal(const std::vector<std::string>& folders) {
  const std::vector<WatchedFolder> watched(folders.begin(), folders.end());
  while (true) {
    if (const auto signal = AwaitStopSignal(absl::Seconds(1))) return *signal;
    for (const WatchedFolder& folder : watched) {
      if (!folder.is_deleted()) continue;
      spdlog::error("server is stopping: its folder was deleted{}",
                    Fields("folder", folder.path()));
      return 0;
    }
  }
}

std::optional<int> AwaitStopSignal(absl::Duration timeout) {
  const sigset_t signals = StopSignals();
  const int file = signalfd(-1, &signals, SFD_CLOEXEC);
  pollfd coming{.fd = file, .events = POLLIN, .revents = 0};
  poll(&coming, 1, static_cast<int>(absl::ToInt64Milliseconds(timeout)));
  close(file);
  sigset_t pending;
  sigpending(&pending);
  for (const int signal : {SIGTERM, SIGINT}) {
    if (sigismember(&pending, signal) == 1) return signal;
  }
  return std::nullopt;
}

}  // namespace sextant::rpc
