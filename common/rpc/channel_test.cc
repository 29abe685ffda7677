// A channel finds a server again whose address has changed behind the same name.
#include "common/rpc/channel.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <string>

#include "common/rpc/server.h"
#include "sextant/v1/storage.grpc.pb.h"
#include "tests/support/name_server.h"

namespace sextant::rpc {
namespace {

class NameService : public v1::StorageService::Service {
 public:
  explicit NameService(std::string node) : node_(std::move(node)) {}
  grpc::Status GetStatus(grpc::ServerContext*, const v1::GetStatusRequest*,
                         v1::NodeStatus* reply) override {
    reply->set_node(node_);
    return grpc::Status::OK;
  }

 private:
  const std::string node_;
};

TEST(Channel, FollowsANameToAnotherAddress) {
  NameService first_service("first"), second_service("second");
  auto first = Server::Start({.listen = "127.0.0.2:0"}, {&first_service}, nullptr);
  ASSERT_TRUE(first.ok()) << first.status();
  const std::string address = (*first)->address(), port = address.substr(address.rfind(':') + 1);
  testing::NameServer names;
  names.Set("127.0.0.2");
  const auto stub = v1::StorageService::NewStub(MakeChannel(names.Target(port)));
  // Which node is at the name; gives up before gRPC would look the name up by itself.
  const auto ask = [&stub] {
    grpc::ClientContext context;
    context.set_wait_for_ready(true);
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(20));
    v1::NodeStatus reply;
    const grpc::Status status = stub->GetStatus(&context, {}, &reply);
    return status.ok() ? reply.node() : status.error_message();
  };
  EXPECT_EQ(ask(), "first");

  names.Set("127.0.0.3");
  const auto second = Server::Start({.listen = "127.0.0.3:" + port}, {&second_service}, nullptr);
  ASSERT_TRUE(second.ok()) << second.status();
  (*first)->Stop();
  EXPECT_EQ(ask(), "second");
}

}  // namespace
}  // namespace sextant::rpc
