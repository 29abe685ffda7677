// Two compute nodes on one volume in memory, of which one is the writer at a time; for session
// tests.
#pragma once

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/session.h"
#include "common/auth/certificate.h"
#include "common/rpc/release_wire.h"
#include "common/rpc/server.h"
#include "common/rpc/tls.h"
#include "compute-node/service/sql_channel.h"
#include "compute-node/service/sql_service.h"
#include "sextant/v1/compute.grpc.pb.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::client {

// One compute node, over a volume that it shares with others.
class FakeNode : public v1::ComputeService::Service {
 public:
  FakeNode(std::string name, sql::MemoryVolume* volume, bool has_channel)
      : name_(std::move(name)), volume_(*volume), has_channel_(has_channel) {
    StartServer();
  }
  ~FakeNode() override { Kill(); }

  const std::string& address() const { return address_; }
  // Kill this node before any of them is destroyed.
  void Know(std::vector<FakeNode*> others) { others_ = std::move(others); }
  // The address that the nodes name for this one from now on.
  void Advertise(std::string address) {
    std::lock_guard lock(mutex_);
    advertised_ = std::move(address);
  }

  // Ends the role that it has, as a promotion does, and takes another: "writer", "reader", or ""
  // for none.
  void Become(const std::string& role, uint64_t epoch, size_t max_sessions = 1024) {
    EndRole();
    {
      std::lock_guard lock(mutex_);
      role_ = role;
      epoch_ = epoch;
    }
    if (role.empty()) return;
    write_lock_ = std::make_unique<compute::WriteLock>();
    sql::SqlOptions options{
        .threads = 2, .max_sessions = max_sessions, .is_read_only = role == "reader"};
    options.find_writer = [this] { return FindWriter(); };
    executor_ = std::make_unique<sql::SqlExecutor>(&volume_, write_lock_.get(), options);
    sql_.Attach(executor_.get());
  }
  // Connections break; nothing is said.
  void Kill() {
    if (server_ == nullptr) return;
    channel_.EndAll();
    server_->Stop(/*grace_ms=*/0);
    EndRole();
    server_ = nullptr;
  }
  void StartServer() {
    auto server = rpc::Server::Start(
        {.metrics_listen = "", .take_frames = [this](int fd) { channel_.Take(fd); }},
        {&sql_, static_cast<v1::ComputeService::Service*>(this)}, nullptr);
    ASSERT_OK(server.status());
    server_ = *std::move(server);
    address_ = server_->address();
    Advertise(address_);
  }

  grpc::Status GetStatus(grpc::ServerContext*, const v1::ComputeStatusRequest*,
                         v1::ComputeStatus* status) override {
    ++questions_;
    for (const FakeNode* other : others_) {
      v1::ComputeNodeAddress* named = status->add_compute_nodes();
      named->set_node(other->name_);
      named->set_address(other->advertised());
    }
    std::lock_guard lock(mutex_);
    status->set_node(name_);
    status->set_role(role_);
    status->set_phase(role_ == "writer" ? "open" : "following");
    status->set_epoch(epoch_);
    status->set_takes_sql_channel(has_channel_ && !rpc::IsTlsOn());
    status->set_takes_sql_channel_by_tls(has_channel_ && rpc::IsTlsOn());
    rpc::TellRelease(status);
    status->set_vdl(volume_.vdl().value());
    return grpc::Status::OK;
  }
  size_t open_channels() { return channel_.open_connections(); }
  // How often it was asked for its status.
  int questions() const { return questions_; }
  bool is_writer() const {
    std::lock_guard lock(mutex_);
    return role_ == "writer";
  }

 private:
  std::string advertised() const {
    std::lock_guard lock(mutex_);
    return advertised_;
  }
  void EndRole() {
    if (executor_ == nullptr) return;
    const absl::Status why = absl::UnavailableError("this node changes its role");
    sql_.Detach(why);
    write_lock_->Shutdown();
    executor_->CloseSessions(why);
    sql_.AwaitUnused(absl::Seconds(1));
    executor_->Stop();
    executor_ = nullptr;
  }
  std::optional<sql::NodeAddress> FindWriter() const {
    for (const FakeNode* other : others_) {
      if (other->is_writer()) return sql::NodeAddress{other->name_, other->advertised()};
    }
    return std::nullopt;
  }

  const std::string name_;
  sql::MemoryVolume& volume_;
  std::unique_ptr<compute::WriteLock> write_lock_;
  const bool has_channel_;
  server::SqlService sql_{nullptr, name_};
  std::unique_ptr<sql::SqlExecutor> executor_;
  server::SqlChannel channel_{&sql_};
  std::unique_ptr<rpc::Server> server_;
  std::string address_;
  std::vector<FakeNode*> others_;
  mutable std::mutex mutex_;
  std::string role_, advertised_;
  uint64_t epoch_ = 0;
  std::atomic<int> questions_{0};
};

// How sessions go to the nodes.
enum class Way { kGrpc, kChannel, kChannelByTls };

// Certificates for all of this process, while it lives.
class OwnTls {
 public:
  explicit OwnTls(bool is_wanted) {
    if (!is_wanted) return;
    const std::string node = folder_.path() + "/node.pem";
    EXPECT_OK(auth::MakeAuthority(folder_.path()));
    EXPECT_OK(auth::MakeCertificate(folder_.path(), "node", {"127.0.0.1"}));
    EXPECT_OK(rpc::UseTls({.cert = node, .key = node, .ca = folder_.path() + "/ca.pem"}));
  }
  ~OwnTls() { EXPECT_OK(rpc::UseTls({})); }

 private:
  const testing::TemporaryFolder folder_;
};

class SessionTest : public ::testing::TestWithParam<Way> {
 protected:
  SessionTest() {
    a_.Know({&a_, &b_});
    b_.Know({&a_, &b_});
    a_.Become("writer", 1);
    b_.Become("reader", 1);
  }
  ~SessionTest() override {
    a_.Kill();
    b_.Kill();
  }
  std::string One(Session& session, const std::string& sql) {
    const absl::StatusOr<Value> value = session.QueryOne(sql);
    return value.ok() ? ToText(*value) : value.status().ToString();
  }

  const OwnTls tls_{GetParam() == Way::kChannelByTls};
  sql::MemoryVolume volume_;
  const bool has_channel_ = GetParam() != Way::kGrpc;
  FakeNode a_{"a", &volume_, has_channel_}, b_{"b", &volume_, has_channel_};
  Client client_{{a_.address()}};
};

inline const auto kWays = ::testing::Values(Way::kGrpc, Way::kChannel, Way::kChannelByTls);
inline std::string NameOf(const ::testing::TestParamInfo<Way>& info) {
  constexpr const char* kNames[] = {"Grpc", "Channel", "ChannelByTls"};
  return kNames[static_cast<int>(info.param)];
}

}  // namespace sextant::client
