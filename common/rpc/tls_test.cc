// Servers and channels with certificates: who is let in, and what changed files change.
#include "common/rpc/tls.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "common/auth/certificate.h"
#include "common/rpc/channel.h"
#include "common/rpc/revoked_callers.h"
#include "common/rpc/server.h"
#include "sextant/v1/storage.grpc.pb.h"
#include "tests/support/await.h"
#include "tests/support/temporary_folder.h"

namespace sextant::rpc {
namespace {

using ::testing::HasSubstr;

// Answers with who it takes the caller for.
class WhoService : public v1::StorageService::Service {
  grpc::Status GetStatus(grpc::ServerContext* context, const v1::GetStatusRequest*,
                         v1::NodeStatus* reply) override {
    const auto login = context->client_metadata().find("authorization");
    const bool has_login = login != context->client_metadata().end();
    reply->set_node(HasCertificate(*context) ? "node" : "user");
    if (has_login) reply->set_zone(std::string(login->second.data(), login->second.size()));
    return grpc::Status::OK;
  }
  grpc::Status Append(
      grpc::ServerContext* context,
      grpc::ServerReaderWriter<v1::AppendResponse, v1::AppendRequest>* stream) override {
    WatchCaller(*context);
    for (v1::AppendRequest request; stream->Read(&request);) stream->Write({});
    return grpc::Status::OK;
  }
};

class TlsTest : public ::testing::Test {
 protected:
  TlsTest() {
    for (const std::string& dir : {dir_, others_}) {
      EXPECT_TRUE(auth::MakeAuthority(dir).ok());
      EXPECT_TRUE(auth::MakeCertificate(dir, "node", {"127.0.0.1"}).ok());
    }
  }
  ~TlsTest() override {
    UseLogin("");
    EXPECT_TRUE(UseTls({}).ok());
  }

  static TlsFiles Files(const std::string& dir) {
    return {.cert = dir + "/node.pem", .key = dir + "/node.pem", .ca = dir + "/ca.pem"};
  }
  void Serve(bool lets_users_in) {
    ASSERT_TRUE(UseTls(Files(dir_)).ok());
    // Through the port that gRPC shares, as nodes have it.
    auto server = Server::Start({.take_frames = ::close, .lets_users_in = lets_users_in},
                                {&service_}, nullptr);
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
  }
  // Who the server takes a client with these files for; or the error.
  std::string Ask(const TlsFiles& files) {
    EXPECT_TRUE(UseTls(files).ok());
    const auto channel = MakeChannel(server_->address());
    const auto stub = v1::StorageService::NewStub(channel);
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(20));
    v1::NodeStatus reply;
    const grpc::Status status = stub->GetStatus(&context, {}, &reply);
    return status.ok() ? reply.node() + reply.zone() : "refused: " + status.error_message();
  }

  const testing::TemporaryFolder folder_;
  const std::string dir_ = folder_.path() + "/own", others_ = folder_.path() + "/others";
  WhoService service_;
  std::unique_ptr<Server> server_;
};

TEST_F(TlsTest, ANodesPortTakesCertificatesOfItsAuthorityAlone) {
  Serve(/*lets_users_in=*/false);
  EXPECT_EQ(Ask(Files(dir_)), "node");
  EXPECT_THAT(Ask({.ca = dir_ + "/ca.pem"}), HasSubstr("refused"));
  EXPECT_THAT(Ask(Files(others_)), HasSubstr("refused"));
  EXPECT_THAT(Ask({}), HasSubstr("refused"));  // no TLS
}

TEST_F(TlsTest, WhereUsersComeInTheyAreToldFromNodes) {
  Serve(/*lets_users_in=*/true);
  EXPECT_EQ(Ask(Files(dir_)), "node");
  EXPECT_EQ(Ask({.ca = dir_ + "/ca.pem"}), "user");
  UseLogin("Bearer secret");
  EXPECT_EQ(Ask({.ca = dir_ + "/ca.pem"}), "userBearer secret");
  TlsFiles foreign = Files(others_);
  foreign.ca = dir_ + "/ca.pem";  // it trusts us, and we do not trust it
  EXPECT_THAT(Ask(foreign), HasSubstr("refused"));
  EXPECT_THAT(Ask({.ca = others_ + "/ca.pem"}), HasSubstr("refused"));
  EXPECT_THAT(Ask({}), HasSubstr("refused"));
}

TEST_F(TlsTest, ARevocationEndsTheCallsAndStreamsOfOpenConnections) {
  ASSERT_TRUE(auth::MakeCertificate(dir_, "m1", {"holder-1.sextant.invalid"}).ok());
  const TlsFiles machine{.cert = dir_ + "/m1.pem", .key = dir_ + "/m1.pem", .ca = dir_ + "/ca.pem"};
  UseRevocations({});
  Serve(/*lets_users_in=*/true);
  ASSERT_TRUE(UseTls(machine).ok());
  const auto stub = v1::StorageService::NewStub(MakeChannel(server_->address()));
  grpc::ClientContext context;
  const auto stream = stub->Append(&context);
  const auto is_answered = [&stream] {
    v1::AppendResponse answer;
    return stream->Write({}) && stream->Read(&answer);
  };
  UseRevocations({.holders = {"holder-2"}});
  EXPECT_TRUE(is_answered());
  UseRevocations({.holders = {"holder-1"}});
  EXPECT_FALSE(is_answered());
  EXPECT_THAT(Ask(machine), HasSubstr("the certificate of m1 is revoked"));
  EXPECT_EQ(Ask(Files(dir_)), "node");
  EXPECT_EQ(Ask({.ca = dir_ + "/ca.pem"}), "user");
  UseRevocations({});
}

TEST_F(TlsTest, AServersNameMustBeInItsCertificate) {
  ASSERT_TRUE(auth::MakeCertificate(dir_, "node", {"10.0.0.1"}).ok());
  Serve(/*lets_users_in=*/true);
  EXPECT_THAT(Ask({.ca = dir_ + "/ca.pem"}), HasSubstr("refused"));
}

TEST_F(TlsTest, ARenewedCertificateIsUsedWithoutARestart) {
  ASSERT_TRUE(auth::MakeCertificate(dir_, "node", {"10.0.0.1"}).ok());
  Serve(/*lets_users_in=*/true);
  EXPECT_THAT(Ask({.ca = dir_ + "/ca.pem"}), HasSubstr("refused"));
  ASSERT_TRUE(auth::MakeCertificate(dir_, "node", {"127.0.0.1"}).ok());
  EXPECT_TRUE(testing::Await([this] { return Ask({.ca = dir_ + "/ca.pem"}) == "user"; }));
}

TEST_F(TlsTest, FilesThatDoNotFitAreNamed) {
  const auto refusal = [](const TlsFiles& files) {
    const absl::Status status = UseTls(files);
    EXPECT_TRUE(absl::IsInvalidArgument(status));
    return std::string(status.message());
  };
  TlsFiles files = Files(dir_);
  files.key = others_ + "/node.pem";
  EXPECT_THAT(refusal(files), HasSubstr(others_ + "/node.pem"));
  files.key = dir_ + "/ca.pem";
  EXPECT_THAT(refusal(files), HasSubstr("no private key"));
  files.key = "";
  EXPECT_THAT(refusal(files), HasSubstr("go together"));
  files.cert = files.key = dir_ + "/none.pem";
  EXPECT_THAT(refusal(files), HasSubstr("none.pem"));
  EXPECT_FALSE(IsTlsOn());
}

TEST(IsLocalAddressTest, WhatOnlyThisHostReaches) {
  for (const char* address : {"127.0.0.1:1", "127.83.12.7:7200", "localhost:1", "[::1]:1"}) {
    EXPECT_TRUE(IsLocalAddress(address)) << address;
  }
  for (const char* address :
       {"0.0.0.0:1", "[::]:1", "10.0.0.1:1", "writer:7200", "1270.0.0.1:1", "127.example.com:1"}) {
    EXPECT_FALSE(IsLocalAddress(address)) << address;
  }
}

}  // namespace
}  // namespace sextant::rpc
