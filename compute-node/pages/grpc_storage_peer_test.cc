// GrpcStoragePeer against a small storage service: batches and acks, reconnecting, a peer that does
// not read, calls to nobody, and silence after shutdown.
#include "compute-node/pages/grpc_storage_peer.h"

#include <grpcpp/grpcpp.h>

#include <atomic>
#include <condition_variable>
#include <future>
#include <mutex>
#include <thread>
#include <vector>

#include "common/channel/loop.h"
#include "common/rpc/release_wire.h"
#include "common/rpc/server.h"
#include "common/rpc/storage_wire.h"
#include "compute-node/pages/redo_link.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "sextant/v1/storage.grpc.pb.h"
#include "tests/support/await.h"
#include "tests/support/name_server.h"
#include "tests/support/own_host.h"

namespace sextant::compute {
namespace {

constexpr auto kLong = std::chrono::seconds(60);

// Acknowledges the n-th batch of a stream with SCL n, unless told not to read; answers probes with
// epoch 5.
class FakeStorageService final : public v1::StorageService::Service {
 public:
  grpc::Status Append(
      grpc::ServerContext* context,
      grpc::ServerReaderWriter<v1::AppendResponse, v1::AppendRequest>* stream) override {
    v1::AppendRequest request;
    uint64_t count = 0;
    while (reads_ && stream->Read(&request)) {
      if (request.probes_size() > 0) {
        v1::AppendResponse response;
        rpc::ToProto({.segment = rpc::FromProto(request.probes(0)).segment,
                      .round = request.probes(0).round(),
                      .epoch = VolumeEpoch(5)},
                     response.add_answers());
        stream->Write(response);
        continue;
      }
      {
        std::lock_guard lock(mutex_);
        batches_.push_back(request.batch());
      }
      v1::AppendResponse response;
      v1::AppendAck* ack = response.add_acks();
      ack->set_volume(7);
      ack->set_scl(++count);
      stream->Write(response);
    }
    while (!reads_ && !context->IsCancelled()) std::this_thread::yield();
    return grpc::Status::OK;
  }
  grpc::Status GetStatus(grpc::ServerContext*, const v1::GetStatusRequest*,
                         v1::NodeStatus* status) override {
    status->set_node("az1-a");
    status->set_zone("az1");
    rpc::TellRelease(status);
    status->set_takes_redo_channel(takes_redo_);
    return grpc::Status::OK;
  }
  grpc::Status ReadPages(grpc::ServerContext*, const v1::ReadPagesRequest*,
                         v1::ReadPagesResponse*) override {
    return grpc::Status(grpc::StatusCode::OUT_OF_RANGE, "not complete");
  }

  std::vector<std::string> batches() {
    std::lock_guard lock(mutex_);
    return batches_;
  }
  std::atomic<bool> reads_{true};
  std::atomic<bool> takes_redo_{false};

 private:
  std::mutex mutex_;
  std::vector<std::string> batches_;
};

// What the stream's events said, to wait for.
class Recorder {
 public:
  StoragePeer::StreamEvents Events() {
    return {[this] { Note([this] { ++ups_; }); },
            [this](const protocol::AppendAck& ack) { Note([&] { scl_ = ack.scl; }); },
            [this](const absl::Status& why) {
              Note([&] {
                ++downs_;
                why_ = why;
              });
            },
            [this](const protocol::EpochAnswer& answer) { Note([&] { answer_ = answer; }); }};
  }
  template <typename Condition>
  bool WaitFor(Condition condition) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, kLong, condition);
  }

  int ups_ = 0;
  int downs_ = 0;
  Lsn scl_;
  absl::Status why_;
  protocol::EpochAnswer answer_;

 private:
  template <typename Change>
  void Note(Change change) {
    std::lock_guard lock(mutex_);
    change();
    changed_.notify_all();
  }
  std::mutex mutex_;
  std::condition_variable changed_;
};

log::EncodedBatch Batch(std::string bytes) {
  log::EncodedBatch batch;
  batch.bytes = std::make_shared<const std::string>(std::move(bytes));
  return batch;
}

class GrpcStoragePeerTest : public ::testing::Test {
 protected:
  void SetUp() override { StartServer(); }
  void TearDown() override {
    if (peer_) peer_->Shutdown();
    StopServer();
  }
  std::string Address() const { return sextant::testing::OwnHost() + ":" + std::to_string(port_); }
  void StartServer() {
    grpc::ServerBuilder builder;
    builder.AddListeningPort(Address(), grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(&service_);
    server_ = builder.BuildAndStart();
    ASSERT_NE(server_, nullptr);
  }
  void StopServer() {
    if (server_) server_->Shutdown(std::chrono::system_clock::now());
    server_ = nullptr;
  }
  StoragePeer& Peer(uint64_t max_queued_bytes = 64 << 20) {
    GrpcPeerOptions options;
    options.node = "az1-a";
    options.address = Address();
    options.max_queued_bytes = max_queued_bytes;
    peer_ = MakeGrpcStoragePeer(options, &timers_);
    return *peer_;
  }
  template <typename Reply>
  Done<Reply> Into(std::promise<absl::StatusOr<Reply>>* promise) {
    return [promise](absl::StatusOr<Reply> reply) { promise->set_value(std::move(reply)); };
  }

  int port_ = 0;
  FakeStorageService service_;
  std::unique_ptr<grpc::Server> server_;
  run::TimerQueue timers_;
  Recorder recorder_;
  std::unique_ptr<StoragePeer> peer_;
};

TEST_F(GrpcStoragePeerTest, SendsBatchesInOrderAndReturnsAcks) {
  StoragePeer& peer = Peer();
  peer.OpenStream(recorder_.Events());
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.ups_ == 1; }));
  std::vector<std::string> sent;
  for (int i = 0; i < 500; ++i) {
    sent.push_back(std::string(static_cast<size_t>(1 + i * 37 % 3000), static_cast<char>(i)));
    peer.SendBatch(Batch(sent.back()));
  }
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.scl_ == Lsn(500); }));
  EXPECT_EQ(service_.batches(), sent);
}

TEST_F(GrpcStoragePeerTest, APeerThatIsNotNeededHasNoStreamAndStillTakesCalls) {
  StoragePeer& peer = Peer();
  peer.OpenStream(recorder_.Events());
  for (int round = 1; round <= 3; ++round) {
    ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.ups_ == round; }));
    peer.SetNeeded(false);
    ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.downs_ == round; }));
    peer.SetNeeded(false);
    std::promise<absl::StatusOr<protocol::NodeStatus>> status;
    peer.GetStatus(absl::Seconds(60), Into(&status));
    EXPECT_TRUE(status.get_future().get().ok());
    EXPECT_EQ(recorder_.ups_, round);
    peer.SetNeeded(true);
  }
}

TEST_F(GrpcStoragePeerTest, SendsProbesAmongBatchesAndReturnsAnswers) {
  StoragePeer& peer = Peer();
  peer.SendProbe({.round = 1});  // no stream yet: dropped
  peer.OpenStream(recorder_.Events());
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.ups_ == 1; }));
  const SegmentId segment{VolumeId(7), PgId(3)};
  for (uint64_t round = 2; round < 50; ++round) {
    peer.SendBatch(Batch("batch"));
    peer.SendProbe({.segment = segment, .round = round});
    ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.answer_.round == round; }));
  }
  EXPECT_EQ(recorder_.answer_.segment, segment);
  EXPECT_EQ(recorder_.answer_.epoch, VolumeEpoch(5));
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.scl_ == Lsn(48); }));
}

// Hears batches and acknowledges the n-th of a connection with SCL n.
class FakeRedoNode {
 public:
  void Take(int fd) {
    auto count = std::make_shared<uint64_t>(0);
    const auto on_frame = [this, count](channel::Connection* connection,
                                        const channel::Frame& frame) {
      std::lock_guard lock(mutex_);
      if (frame.kind == channel::FrameKind::kHello) {
        v1::RedoHello hello;
        hello.set_node(name_);
        Answer(connection, channel::FrameKind::kHello, hello);
        return absl::OkStatus();
      }
      batches_.emplace_back(frame.payload);
      v1::AppendResponse response;
      rpc::ToProto(protocol::AppendAck{.scl = Lsn(++*count)}, response.add_acks());
      Answer(connection, channel::FrameKind::kAcks, response);
      return absl::OkStatus();
    };
    std::lock_guard lock(mutex_);
    newest_ = loop_.Add(fd, {}, {on_frame, [](const absl::Status&) {}});
  }
  void EndNewest() {
    std::lock_guard lock(mutex_);
    newest_->End(absl::CancelledError());
  }
  std::vector<std::string> batches() {
    std::lock_guard lock(mutex_);
    return batches_;
  }
  void Rename(std::string name) {
    std::lock_guard lock(mutex_);
    name_ = std::move(name);
  }

 private:
  template <typename Message>
  static void Answer(channel::Connection* to, channel::FrameKind kind, const Message& message) {
    to->Send(kind, std::make_shared<const std::string>(message.SerializeAsString()));
  }
  std::mutex mutex_;
  std::string name_ = "az1-a";
  std::vector<std::string> batches_;
  std::shared_ptr<channel::Connection> newest_;
  channel::Loop loop_;
};

TEST_F(GrpcStoragePeerTest, SendsBatchesOverARedoChannelAndProbesBesideIt) {
  StopServer();
  FakeRedoNode redo;
  service_.takes_redo_ = true;
  const auto server = rpc::Server::Start(
      {.listen = Address(), .metrics_listen = "", .take_frames = [&](int fd) { redo.Take(fd); }},
      {&service_}, nullptr);
  ASSERT_TRUE(server.ok()) << server.status();
  StoragePeer& peer = Peer();
  peer.OpenStream(recorder_.Events());
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.ups_ == 1; }));
  std::vector<std::string> sent;
  for (int i = 0; i < 300; ++i) {
    sent.push_back(std::string(static_cast<size_t>(1 + i * 97 % 9000), static_cast<char>(i)));
    peer.SendBatch(Batch(sent.back()));
  }
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.scl_ == Lsn(300); }));
  EXPECT_EQ(redo.batches(), sent);
  peer.SendProbe({.round = 9});
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.answer_.round == 9; }));
  EXPECT_TRUE(service_.batches().empty());

  // A lost channel ends the stream, and both are opened again.
  redo.EndNewest();
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.ups_ == 2; }));
  EXPECT_EQ(recorder_.downs_, 1);
  peer.SendBatch(Batch("again"));
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.scl_ == Lsn(1); }));

  // Another node by now: its acknowledgements would count for the wrong member.
  redo.Rename("az3-b");
  redo.EndNewest();
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.downs_ == 2; }));
  peer_->Shutdown();
  (*server)->Stop();
}

// Its peer was shut down while it opened.
TEST_F(GrpcStoragePeerTest, ARedoChannelThatNobodyStartsJustEnds) {
  StopServer();
  FakeRedoNode redo;
  const auto server = rpc::Server::Start(
      {.listen = Address(), .metrics_listen = "", .take_frames = [&](int fd) { redo.Take(fd); }},
      {&service_}, nullptr);
  ASSERT_TRUE(server.ok()) << server.status();
  const auto loop = channel::Loop::Shared();
  std::promise<absl::Status> opened;
  const auto link = RedoLink::Open(
      loop.get(),
      {.peer = "az1-a", .node = "az1-a", .host = Address(), .address = Text("ipv4:", Address())},
      [&](const absl::Status& status) { opened.set_value(status); });
  ASSERT_TRUE(link.ok()) << link.status();
  EXPECT_TRUE(opened.get_future().get().ok());
  (*link)->End(absl::CancelledError("closed by this side"));
  // The connection holds the link until it has told its end.
  EXPECT_TRUE(testing::Await([&] { return link->use_count() == 1; }));
  (*server)->Stop();
}

TEST_F(GrpcStoragePeerTest, SendsBatchesByGrpcWhereNoRedoChannelGetsThrough) {
  service_.takes_redo_ = true;  // and the port is gRPC's alone, as a proxy's may be
  StoragePeer& peer = Peer();
  peer.OpenStream(recorder_.Events());
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.ups_ == 1; }));
  peer.SendBatch(Batch("one"));
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.scl_ == Lsn(1); }));
  EXPECT_EQ(service_.batches(), std::vector<std::string>({"one"}));
}

TEST_F(GrpcStoragePeerTest, ReconnectsToANodeThatWasAway) {
  StoragePeer& peer = Peer();
  peer.OpenStream(recorder_.Events());
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.ups_ == 1; }));
  StopServer();
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.downs_ == 1; }));
  EXPECT_FALSE(recorder_.why_.ok());
  peer.SendBatch(Batch("dropped"));
  StartServer();
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.ups_ == 2; }));
  peer.SendBatch(Batch("sent"));
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.scl_ == Lsn(1); }));
  EXPECT_EQ(service_.batches(), std::vector<std::string>({"sent"}));
}

TEST_F(GrpcStoragePeerTest, LooksForANameThatIsGoneAgainAndAgain) {
  sextant::testing::NameServer names;
  peer_ = MakeGrpcStoragePeer({.node = "az1-a",
                               .address = names.Target(std::to_string(port_)),
                               .reconnect_max = absl::Milliseconds(100)},
                              &timers_);
  peer_->OpenStream(recorder_.Events());
  // A single channel would take much longer than Await does to ask so often.
  ASSERT_TRUE(sextant::testing::Await([&names] { return names.questions() > 15; }));
  names.Set(sextant::testing::OwnHost());
  EXPECT_TRUE(recorder_.WaitFor([&] { return recorder_.ups_ == 1; }));
}

TEST_F(GrpcStoragePeerTest, DropsTheStreamOfAPeerThatDoesNotRead) {
  service_.reads_ = false;
  StoragePeer& peer = Peer(/*max_queued_bytes=*/4 << 20);
  peer.OpenStream(recorder_.Events());
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.ups_ == 1; }));
  // More than the queue and what the connection itself takes in.
  const auto batch = Batch(std::string(1 << 20, 'x'));
  for (int i = 0; i < 64; ++i) peer.SendBatch(batch);
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.downs_ > 0; }));
  EXPECT_EQ(recorder_.why_.code(), absl::StatusCode::kResourceExhausted);
}

TEST_F(GrpcStoragePeerTest, MapsErrorsAndAnswersCallsToNobody) {
  StoragePeer& peer = Peer();
  std::promise<absl::StatusOr<protocol::ReadPagesReply>> refused;
  peer.ReadPages({.pages = {PageNo(1)}}, absl::Seconds(30), Into(&refused));
  EXPECT_EQ(refused.get_future().get().status().code(), absl::StatusCode::kOutOfRange);
  std::promise<absl::StatusOr<protocol::NodeStatus>> status;
  peer.GetStatus(absl::Seconds(30), Into(&status));
  EXPECT_EQ(status.get_future().get()->zone, "az1");
  StopServer();
  std::promise<absl::StatusOr<protocol::NodeStatus>> nobody;
  peer.GetStatus(absl::Seconds(30), Into(&nobody));
  EXPECT_EQ(nobody.get_future().get().status().code(), absl::StatusCode::kUnavailable);
}

TEST_F(GrpcStoragePeerTest, IsSilentAfterShutdown) {
  StoragePeer& peer = Peer();
  peer.OpenStream(recorder_.Events());
  ASSERT_TRUE(recorder_.WaitFor([&] { return recorder_.ups_ == 1; }));
  peer.SendBatch(Batch("one"));
  peer.Shutdown();
  const int downs = recorder_.downs_;
  std::promise<absl::StatusOr<protocol::NodeStatus>> late;
  peer.GetStatus(absl::Seconds(30), Into(&late));
  EXPECT_EQ(late.get_future().get().status().code(), absl::StatusCode::kUnavailable);
  StopServer();
  EXPECT_EQ(recorder_.downs_, downs);
}

}  // namespace
}  // namespace sextant::compute
