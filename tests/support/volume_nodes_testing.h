// Two compute nodes that serve one volume in memory, of which one is the writer at a time; for
// tests of the log service's client.
#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "client/volume.h"
#include "common/channel/sockets.h"
#include "common/rpc/release_wire.h"
#include "common/rpc/server.h"
#include "compute-node/service/append_channel.h"
#include "compute-node/service/log_service.h"
#include "compute-node/service/volume_service.h"
#include "sextant/v1/compute.grpc.pb.h"
#include "tests/support/embedded/embedded_cluster.h"
#include "tests/support/embedded/embedded_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::client {

// A server of VolumeService that says who it is.
class LogNode : public v1::ComputeService::Service {
 public:
  LogNode(std::string name, bool has_channel) : name_(std::move(name)) {
    rpc::ServerOptions options{.metrics_listen = ""};
    if (has_channel) {
      channel_.emplace(&service_, std::make_shared<channel::Loop>());
      options.take_frames = [this](int fd) {
        EXPECT_TRUE(channel::TakePrefix(fd, channel::kAppendChannelPrefix));
        channel_->Take(fd);
      };
    }
    auto server = rpc::Server::Start(
        options, {&service_, &logs_, static_cast<v1::ComputeService::Service*>(this)}, nullptr);
    EXPECT_OK(server.status());
    server_ = *std::move(server);
  }
  ~LogNode() override { server_->Stop(/*grace_ms=*/0); }

  const std::string& address() const { return server_->address(); }
  // Copies what it needs, because the other node may be destroyed while this one still answers.
  void Know(const LogNode& other) {
    std::lock_guard lock(mutex_);
    other_.set_node(other.name_);
    other_.set_address(other.address());
  }

  void Serve(std::unique_ptr<server::VolumeBackend> backend, const std::string& role) {
    backend_ = std::move(backend);
    service_.Attach(backend_.get());
    SetRole(role);
  }
  // As a node that is about to change its role.
  void Detach() {
    if (backend_ == nullptr) return;
    SetRole("");
    service_.Detach(backend_.get(), absl::UnavailableError("this node changes its role"));
  }
  // Once the volume has answered what waited.
  void Forget() {
    if (backend_ == nullptr) return;
    service_.AwaitUnused(backend_.get(), embedded::kLong);
    backend_ = nullptr;
  }

  server::LogService& logs() { return logs_; }
  server::AppendChannel& channel() { return channel_.value(); }

  grpc::Status GetStatus(grpc::ServerContext*, const v1::ComputeStatusRequest*,
                         v1::ComputeStatus* status) override {
    status->set_node(name_);
    rpc::TellRelease(status);
    status->set_phase("open");
    std::lock_guard lock(mutex_);
    status->set_role(role_);
    *status->add_compute_nodes() = other_;
    return grpc::Status::OK;
  }

 private:
  void SetRole(const std::string& role) {
    std::lock_guard lock(mutex_);
    role_ = role;
  }

  const std::string name_;
  server::VolumeService service_{nullptr, name_};
  server::LogService logs_{&service_};
  std::unique_ptr<server::VolumeBackend> backend_;
  std::optional<server::AppendChannel> channel_;
  std::unique_ptr<rpc::Server> server_;
  std::mutex mutex_;  // of what follows
  v1::ComputeNodeAddress other_;
  std::string role_;
};

class VolumeTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kMostPages = 192;  // at first there are 64

  explicit VolumeTest(bool has_channel = true, uint64_t group_pages = 64,
                      uint64_t most_pages = kMostPages)
      : a_("a", has_channel), b_("b", has_channel) {
    embedded::EmbeddedOptions options;
    options.geometry = {.page_bytes = 4096, .pages_per_pg = group_pages, .pg_count = 1};
    options.adjust_writer = [most_pages](compute::WriterVolumeOptions* writer) {
      writer->read_point_grace = absl::Milliseconds(4);
      writer->writer.growth.max_volume_bytes = most_pages * 4096;
    };
    cluster_ = *embedded::EmbeddedCluster::Create(std::move(options));
    a_.Know(b_);
    b_.Know(a_);
    EXPECT_OK(cluster_->StartNodes());
    Lead(&a_);
  }
  ~VolumeTest() override { Stop(); }

  // Ends the writer there is: what it took is answered, what waits is not begun.
  void Stop() {
    if (leader_ == nullptr) return;
    leader_->Detach();
    cluster_->writer().Shutdown();
    std::exchange(leader_, nullptr)->Forget();
  }
  void Lead(LogNode* node) {
    Stop();
    EXPECT_OK(cluster_->StartWriter(embedded::kLong));
    leader_ = node;
    node->Serve(std::make_unique<server::VolumeBackend>(
                    &cluster_->writer(), &cluster_->write_lock(), server::VolumeServiceOptions{}),
                "writer");
  }

  uint64_t Put(uint64_t page, const std::string& bytes) {
    const absl::StatusOr<uint64_t> lsn =
        volume_.Append({{.page = page, .ranges = {{.offset = 0, .bytes = bytes}}}});
    EXPECT_OK(lsn.status());
    return lsn.value_or(0);
  }
  static std::string Start(const absl::StatusOr<Page>& page, size_t size) {
    return page.ok() ? page->bytes.substr(0, size) : page.status().ToString();
  }

  std::unique_ptr<embedded::EmbeddedCluster> cluster_;
  LogNode a_, b_;
  LogNode* leader_ = nullptr;
  Volume volume_{{a_.address()}};
  int count_ = 0;  // of writes that only move the log on
};

}  // namespace sextant::client
