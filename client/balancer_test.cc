// Clients of nodes behind one address, at which each connection reaches the next node.
#include "tests/support/balancer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/session_admin.h"
#include "common/base/node_address.h"
#include "common/rpc/channel.h"
#include "common/rpc/expectation.h"
#include "common/rpc/status.h"
#include "common/rpc/status_poller.h"
#include "tests/support/two_nodes_testing.h"
#include "tests/support/volume_nodes_testing.h"

namespace sextant::client {
namespace {

// The nodes' own addresses lead nowhere.
class BalancerTest : public SessionTest {
 protected:
  BalancerTest() {
    a_.Advertise(nowhere_[0].address());
    b_.Advertise(nowhere_[1].address());
  }
  static int SessionsAt(const std::string& address) {
    const auto list = ListSessions(address, absl::Minutes(1));
    return list.ok() ? list->sessions_size() : -1;
  }
  std::string At(const char* node) const { return AtNode(node, balancer_.address()); }

  testing::Balancer nowhere_[2];
  testing::Balancer balancer_{{b_.address(), a_.address()}};
};

TEST_P(BalancerTest, TransactionsReachTheWriterBeforeAndAfterAPromotion) {
  Client client({balancer_.address()});
  const auto session = client.NewSession();
  ASSERT_OK(session->Execute("CREATE TABLE t(a)"));
  const auto insert = [](Session& in) {
    for (const char* sql : {"BEGIN", "INSERT INTO t VALUES(1)", "COMMIT"})
      EXPECT_OK(in.Execute(sql));
  };
  for (int i = 0; i < 3; ++i) {
    insert(*client.NewSession());
    insert(*Client({balancer_.address()}).NewSession());
  }
  a_.Become("reader", 1);
  b_.Become("writer", 2);
  insert(*session);
  EXPECT_EQ(One(*session, "SELECT count(*) FROM t"), "7");
  EXPECT_EQ(session->address(), balancer_.address());
  EXPECT_EQ(session->moves(), 1u);
}

TEST_P(BalancerTest, ReadsRunWhereTheyAreWanted) {
  Client client({balancer_.address()});
  std::vector<std::unique_ptr<Session>> sessions;
  for (int i = 0; i < 4; ++i) {
    sessions.push_back(client.NewSession({.preference = Preference::kReader}));
    EXPECT_EQ(One(*sessions.back(), "SELECT 1"), "1");
  }
  EXPECT_EQ(SessionsAt(b_.address()), 4);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(SessionsAt(At("b")), 4);
  for (int i = 0; i < 2; ++i) EXPECT_EQ(SessionsAt(At("a")), 0);
}

TEST_P(BalancerTest, AWriterThatHasBecomeAReaderRefusesASessionForTheWriter) {
  a_.Advertise(a_.address());
  b_.Advertise(b_.address());
  ASSERT_OK(client_.FindWriter(absl::Minutes(1)));
  a_.Become("reader", 1);
  b_.Become("writer", 2);
  const auto session = client_.NewSession();
  EXPECT_EQ(One(*session, "SELECT 1"), "1");
  EXPECT_EQ(session->address(), b_.address());
}

TEST_P(BalancerTest, ANodeRefusesACallForAnotherOne) {
  v1::SqlService::Stub stub(rpc::MakeChannel(AtNode("b", a_.address())));
  grpc::ClientContext context;
  v1::KillSessionResponse response;
  EXPECT_THAT(rpc::FromGrpc(stub.KillSession(&context, {}, &response), ""),
              testing::StatusIs(absl::StatusCode::kUnavailable));
  EXPECT_EQ(context.GetServerTrailingMetadata().count(rpc::kOtherNodeKey), 1u);
  EXPECT_THAT(ListSessions(At("c"), absl::Minutes(1)).status().ToString(),
              ::testing::HasSubstr("that node does not answer at this address"));
}

TEST_P(BalancerTest, APollerKeepsItsConnectionsAndLimitsAFailedSearch) {
  rpc::StatusPoller poller;
  const auto ask = [&](const char* node) {
    const auto status =
        poller.PollAll({At(node)}, rpc::BriefComputeQuery(absl::Minutes(1)))[0].status;
    return status.ok() ? status->node() : "";
  };
  for (const char* node : {"a", "b", "a"}) EXPECT_EQ(ask(node), node);
  EXPECT_EQ(balancer_.connections(), 2u);
  EXPECT_EQ(ask("c"), "");
  const size_t before = balancer_.connections();
  EXPECT_EQ(ask("c"), "");
  EXPECT_EQ(balancer_.connections(), before + 1);
}

INSTANTIATE_TEST_SUITE_P(Ways, BalancerTest, kWays, NameOf);

TEST_F(VolumeTest, TheLogServiceFindsTheWriterBehindABalancer) {
  const testing::Balancer balancer({a_.address(), b_.address()});
  Volume volume({balancer.address()});
  for (LogNode* next : {&b_, &a_}) {
    ASSERT_OK(volume.Append({{.page = 1, .ranges = {{.offset = 0, .bytes = "one"}}}}));
    Lead(next);
    EXPECT_EQ(Start(volume.ReadPage(1), 3), "one");
  }
}

TEST_F(VolumeTest, AReaderRefusesACallForTheWriter) {
  b_.Serve(
      std::make_unique<server::VolumeBackend>(&cluster_->writer(), server::VolumeServiceOptions{}),
      "reader");
  const auto read = [](const std::shared_ptr<grpc::Channel>& channel) {
    grpc::ClientContext context;
    v1::ReadPageResponse page;
    return rpc::FromGrpc(v1::VolumeService::Stub(channel).ReadPage(&context, {}, &page), "").code();
  };
  EXPECT_EQ(read(rpc::MakeChannel(b_.address())), absl::StatusCode::kOk);
  EXPECT_EQ(read(rpc::MakeWriterChannel(b_.address(), {})), absl::StatusCode::kUnavailable);
  EXPECT_EQ(read(rpc::MakeWriterChannel(a_.address(), {})), absl::StatusCode::kOk);
  EXPECT_EQ(read(rpc::MakeChannel(AtNode("b", a_.address()))), absl::StatusCode::kUnavailable);
  b_.Detach();
  b_.Forget();
}

}  // namespace
}  // namespace sextant::client
