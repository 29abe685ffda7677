// A server comes up on picked ports with health, reflection, metrics and a ready file, and stops.
#include "common/rpc/server.h"

#include <gmock/gmock.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <httplib.h>
#include <netinet/in.h>
#include <prometheus/counter.h>
#include <prometheus/registry.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <nlohmann/json.hpp>

#include "common/rpc/channel.h"
#include "sextant/v1/storage.grpc.pb.h"
#include "tests/support/temporary_folder.h"

namespace sextant::rpc {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class StatusService : public v1::StorageService::Service {
  grpc::Status GetStatus(grpc::ServerContext*, const v1::GetStatusRequest*,
                         v1::NodeStatus* reply) override {
    reply->set_node("az1-a");
    return grpc::Status::OK;
  }
};

// One unary call by its full method name; request and reply as serialised protobuf.
grpc::Status CallRaw(const std::shared_ptr<grpc::Channel>& channel, const std::string& method,
                     const std::string& request, std::string* reply) {
  grpc::GenericStub stub(channel);
  grpc::ClientContext context;
  context.set_wait_for_ready(true);
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(30));
  const grpc::Slice slice(request);
  const grpc::ByteBuffer buffer(&slice, 1);
  grpc::CompletionQueue queue;
  auto call = stub.PrepareUnaryCall(&context, method, buffer, &queue);
  call->StartCall();
  grpc::ByteBuffer answer;
  grpc::Status status;
  call->Finish(&answer, &status, nullptr);
  void* tag = nullptr;
  bool ok = false;
  queue.Next(&tag, &ok);
  if (status.ok()) {
    grpc::Slice whole;
    EXPECT_TRUE(answer.DumpToSingleSlice(&whole).ok());
    reply->assign(reinterpret_cast<const char*>(whole.begin()), whole.size());
  }
  return status;
}

// grpc.health.v1.HealthCheckResponse.status: field 1, varint; 1 = SERVING, 2 = NOT_SERVING.
int Health(const std::shared_ptr<grpc::Channel>& channel) {
  std::string reply;
  const grpc::Status status = CallRaw(channel, "/grpc.health.v1.Health/Check", "", &reply);
  EXPECT_TRUE(status.ok()) << status.error_message();
  return reply.size() == 2 && reply[0] == 0x08 ? reply[1] : -1;
}

class ServerTest : public ::testing::Test {
 protected:
  sextant::testing::TemporaryFolder folder_;
  const std::filesystem::path directory_ = folder_.path();
  StatusService service_;
};

TEST_F(ServerTest, ServesCallsHealthMetricsAndReadyFile) {
  auto registry = std::make_shared<prometheus::Registry>();
  prometheus::BuildCounter().Name("sextant_test_total").Register(*registry).Add({}).Increment(3);
  const ServerOptions options{.ready_file = directory_ / "ready.json"};
  auto server = Server::Start(options, {&service_}, registry);
  ASSERT_TRUE(server.ok()) << server.status();

  auto channel = MakeChannel((*server)->address());
  EXPECT_EQ(Health(channel), 2);
  (*server)->SetReady(true);
  EXPECT_EQ(Health(channel), 1);

  auto stub = v1::StorageService::NewStub(channel);
  grpc::ClientContext context;
  v1::NodeStatus reply;
  ASSERT_TRUE(stub->GetStatus(&context, {}, &reply).ok());
  EXPECT_EQ(reply.node(), "az1-a");

  httplib::Client http("http://" + (*server)->metrics_address());
  auto metrics = http.Get("/metrics");
  ASSERT_TRUE(metrics);
  EXPECT_THAT(metrics->body, HasSubstr("sextant_test_total 3"));

  std::ifstream file(options.ready_file);
  const auto ready = nlohmann::json::parse(file);
  EXPECT_EQ(ready["listen"], (*server)->address());
  EXPECT_EQ(ready["metrics"], (*server)->metrics_address());
  EXPECT_EQ(ready["pid"], getpid());
}

TEST_F(ServerTest, SystemdHearsWhetherItServes) {
  const int systemd = socket(AF_UNIX, SOCK_DGRAM, 0);
  sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = {}};
  const std::string path = directory_ / "notify";
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  ASSERT_EQ(bind(systemd, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  setenv("NOTIFY_SOCKET", path.c_str(), 1);
  const auto hear = [systemd] {
    char text[100];
    const ssize_t size = recv(systemd, text, sizeof text, 0);
    return std::string(text, std::max<ssize_t>(size, 0));
  };

  auto server = Server::Start({}, {&service_}, nullptr);
  ASSERT_TRUE(server.ok()) << server.status();
  EXPECT_THAT(hear(), Not(HasSubstr("READY=1")));
  (*server)->SetReady(true);
  EXPECT_THAT(hear(), HasSubstr("READY=1"));
  unsetenv("NOTIFY_SOCKET");
  close(systemd);
}

TEST_F(ServerTest, TwoServersOfOneProcessDoNotShareAPort) {
  auto first = Server::Start({}, {&service_}, nullptr);
  ASSERT_TRUE(first.ok()) << first.status();
  StatusService other;
  auto second = Server::Start({.listen = (*first)->address()}, {&other}, nullptr);
  EXPECT_EQ(second.status().code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(second.status().ToString(), HasSubstr((*first)->address()));
  EXPECT_THAT(second.status().ToString(), HasSubstr("another program is using the port"));

  auto third = Server::Start({.metrics_listen = (*first)->metrics_address()}, {&other}, nullptr);
  EXPECT_EQ(third.status().code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(third.status().ToString(), HasSubstr((*first)->metrics_address()));
  EXPECT_THAT(third.status().ToString(), HasSubstr("another program is using the port"));

  // An address for documentation: no host has it.
  auto elsewhere = Server::Start({.listen = "192.0.2.1:0"}, {&other}, nullptr);
  EXPECT_THAT(elsewhere.status().ToString(), HasSubstr("does not belong to this host"));
}

TEST_F(ServerTest, RefusesAddressesAndReadyFilesThatCannotBe) {
  for (const char* bad : {"", "7001", "localhost", ":7001", "127.0.0.1:"}) {
    auto server = Server::Start({.listen = bad}, {&service_}, nullptr);
    EXPECT_EQ(server.status().code(), absl::StatusCode::kInvalidArgument) << bad;
  }
  auto server =
      Server::Start({.ready_file = directory_ / "missing" / "ready"}, {&service_}, nullptr);
  EXPECT_EQ(server.status().code(), absl::StatusCode::kUnavailable);
}

TEST_F(ServerTest, MetricsAreOptionalAndStopIsIdempotent) {
  auto server = Server::Start({.metrics_listen = ""}, {&service_}, nullptr);
  ASSERT_TRUE(server.ok()) << server.status();
  EXPECT_EQ((*server)->metrics_address(), "");
  (*server)->Stop();
  (*server)->Stop();
}

TEST_F(ServerTest, AReadyFileOfAnEarlierProcessGoesBeforeTheServerStarts) {
  const std::filesystem::path ready = directory_ / "ready.json";
  std::ofstream(ready) << "old";
  auto blocker = Server::Start({}, {&service_}, nullptr);
  ASSERT_TRUE(blocker.ok()) << blocker.status();
  StatusService other;
  auto server =
      Server::Start({.listen = (*blocker)->address(), .ready_file = ready}, {&other}, nullptr);
  EXPECT_FALSE(server.ok());
  EXPECT_FALSE(std::filesystem::exists(ready));
}

// Speaks HTTP/2 as far as a client must, and then says nothing more.
class VanishedClient {
 public:
  explicit VanishedClient(const std::string& address) : fd_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in to = {};
    to.sin_family = AF_INET;
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    to.sin_port = htons(std::stoi(address.substr(address.rfind(':') + 1)));
    EXPECT_EQ(connect(fd_, reinterpret_cast<sockaddr*>(&to), sizeof to), 0);
    const std::string preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    const std::string settings("\0\0\0\x04\0\0\0\0\0", 9);
    EXPECT_GT(send(fd_, (preface + settings).data(), preface.size() + settings.size(), 0), 0);
  }
  ~VanishedClient() { close(fd_); }
  // Whether the server closes the connection before `seconds` are over.
  bool IsClosedWithin(int seconds) {
    const timeval patience = {.tv_sec = seconds, .tv_usec = 0};
    setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    char byte;
    ssize_t got = 0;
    while ((got = recv(fd_, &byte, 1, 0)) > 0) {
    }
    return got == 0 || errno == ECONNRESET;
  }

 private:
  const int fd_;
};

TEST_F(ServerTest, AClientThatVanishedIsLetGo) {
  auto server = Server::Start({.keepalive_interval_ms = 50, .keepalive_timeout_ms = 200},
                              {&service_}, nullptr);
  ASSERT_TRUE(server.ok()) << server.status();
  EXPECT_TRUE(VanishedClient((*server)->address()).IsClosedWithin(60));
}

TEST(StopSignals, WaitReturnsTheSignalThatCame) {
  PrepareServerProcess();
  raise(SIGTERM);  // to this thread: those of earlier tests do not block it
  EXPECT_EQ(WaitForStopSignal(), SIGTERM);
  EXPECT_EQ(AwaitStopSignal(absl::ZeroDuration()), SIGTERM) << "it is left to who begins anew";
}

TEST(StopSignals, AServerEndsWithItsFolder) {
  PrepareServerProcess();
  const sextant::testing::TemporaryFolder folder;
  const std::string deleted = folder.path() + "/node";
  std::filesystem::create_directory(deleted);
  auto signal = std::async(std::launch::async, [&] {
    return WaitForStopSignal({"", folder.path(), deleted});
  });
  std::filesystem::remove(deleted);
  EXPECT_EQ(signal.get(), 0);
}

}  // namespace
}  // namespace sextant::rpc
