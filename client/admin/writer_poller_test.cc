// A poller finds a writer whose address it was not given.
#include "client/admin/writer_poller.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include "common/base/text.h"
#include "common/rpc/release_wire.h"
#include "sextant/v1/compute.grpc.pb.h"

namespace sextant::admin {
namespace {

// It is the writer, unless it names another address.
class NodeWithStatus : private v1::ComputeService::Service {
 public:
  explicit NodeWithStatus(const std::string& writer = "") {
    status_.set_role(writer.empty() ? "writer" : "reader");
    status_.set_phase(writer.empty() ? "open" : "following");
    status_.mutable_writer()->set_address(writer);
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    server_ = builder.RegisterService(this).BuildAndStart();
  }
  std::string address() const { return Text("127.0.0.1:", port_); }

 private:
  grpc::Status GetStatus(grpc::ServerContext*, const v1::ComputeStatusRequest*,
                         v1::ComputeStatus* status) override {
    *status = status_;
    rpc::TellRelease(status);
    return grpc::Status::OK;
  }

  v1::ComputeStatus status_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

TEST(WriterPollerTest, FollowsAReaderToItsWriter) {
  const NodeWithStatus writer, reader(writer.address());
  const rpc::ComputeQuery query = rpc::BriefComputeQuery(absl::Minutes(1));
  WriterPoller poller({reader.address()});
  EXPECT_FALSE(poller.Poll(query).writer.has_value());
  EXPECT_TRUE(poller.Poll(query).writer.has_value());
  EXPECT_THAT(poller.endpoints(), ::testing::ElementsAre(reader.address(), writer.address()));
}

}  // namespace
}  // namespace sextant::admin
