// Sessions that share their connections to a real node, plain and by TLS.
#include "client/links/shared_links.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>

#include "absl/time/clock.h"
#include "common/base/text.h"
#include "local-cluster/relay.h"
#include "sql/session/memory_budget.h"
#include "tests/support/await.h"
#include "tests/support/two_nodes_testing.h"

namespace sextant::client {
namespace {

using ::testing::HasSubstr;
using Stream = std::unique_ptr<SqlStream>;

// Rows of 1,000 bytes without an end.
constexpr char kEndlessRows[] =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT zeroblob(1000) FROM n";

class SharedLinksTest : public ::testing::TestWithParam<Way> {
 protected:
  SharedLinksTest() { node_.Become("writer", 1); }

  absl::StatusOr<Stream> TryOpen() {
    return links_.Open({node_.address(), "ipv4:" + node_.address(), /*needs_writer=*/true},
                       absl::Now() + absl::Seconds(60));
  }
  Stream Open() { return TryOpen().value(); }
  // All on one connection.
  std::vector<Stream> OpenOnOneLink(size_t count) {
    const Instant deadline = run::Now() + absl::Seconds(60);
    const auto link =
        SharedLink::Connect({node_.address(), "ipv4:" + node_.address()}, &loop_, deadline).value();
    std::vector<Stream> streams(count);
    for (Stream& stream : streams) stream = link->Open(/*needs_writer=*/true, deadline).value();
    return streams;
  }

  static bool Start(SqlStream& stream, const std::string& sql) {
    v1::SqlRequest request;
    request.add_statements()->set_sql(sql);
    request.set_takes_pieces(true);
    return stream.Send(request);
  }
  // The first value as text, or the error.
  static std::string Ask(SqlStream& stream, const std::string& sql) {
    v1::SqlResponse response;
    std::string value;
    for (bool is_well = Start(stream, sql); !response.is_last();) {
      if (!is_well || !stream.Receive(&response)) return Text(stream.end().message());
      if (response.has_error()) return response.error().message();
      for (const v1::StatementResult& result : response.results()) {
        if (result.rows_size() > 0) value = result.rows(0).values(0).text();
      }
    }
    return value;
  }

  const OwnTls tls_{GetParam() == Way::kChannelByTls};
  sql::MemoryVolume volume_;
  FakeNode node_{"a", &volume_, /*has_channel=*/true};
  channel::Loop loop_;
  SharedLinks links_;
};

TEST_P(SharedLinksTest, ManyTransactionsTakeAFewConnections) {
  std::vector<Stream> streams(200);
  for (Stream& stream : streams) {
    stream = Open();
    ASSERT_EQ(Ask(*stream, "BEGIN READ ONLY"), "");
  }
  for (size_t i = 0; i < streams.size(); ++i)
    ASSERT_EQ(Ask(*streams[i], Text("SELECT '", i, "'")), Text(i));
  EXPECT_LE(node_.open_channels(), SharedLinks::kLinksOfNode);
}

TEST_P(SharedLinksTest, ASessionThatTakesNoRowsStopsOnlyItself) {
  const std::vector<Stream> streams = OpenOnOneLink(2);
  ASSERT_TRUE(Start(*streams[0], kEndlessRows));
  ASSERT_TRUE(streams[0]->AwaitAnswer(absl::Seconds(60)));
  for (int i = 0; i < 2000; ++i) ASSERT_EQ(Ask(*streams[1], "SELECT 'here'"), "here");
  EXPECT_LT(sql::HeapBudget().used(), 12 << 20);
  v1::SqlResponse response;
  for (size_t bytes = 0; bytes < (40 << 20); bytes += response.ByteSizeLong()) {
    ASSERT_TRUE(streams[0]->Receive(&response));
    ASSERT_FALSE(response.is_last());
  }
}

TEST_P(SharedLinksTest, LongMessagesOfSeveralSessionsArriveWhole) {
  const std::vector<Stream> streams = OpenOnOneLink(4);
  const size_t sizes[] = {channel::kPartBytes - 20, 100'000, 3 << 20, 20 << 20};
  std::vector<std::future<bool>> are_equal;
  are_equal.reserve(streams.size());
  for (size_t i = 0; i < streams.size(); ++i) {
    are_equal.push_back(std::async(std::launch::async, [&, i] {
      const std::string text(sizes[i], static_cast<char>('a' + i));
      return Ask(*streams[i], Text("SELECT '", text, "' AS t")) == text;
    }));
  }
  for (std::future<bool>& is_equal : are_equal) EXPECT_TRUE(is_equal.get());
}

TEST_P(SharedLinksTest, ClosingASessionRollsItBackAndLeavesTheOthers) {
  std::vector<Stream> streams = OpenOnOneLink(3);
  ASSERT_EQ(Ask(*streams[0], "CREATE TABLE t(x)"), "");
  ASSERT_EQ(Ask(*streams[1], "BEGIN IMMEDIATE"), "");
  ASSERT_EQ(Ask(*streams[1], "INSERT INTO t VALUES('lost')"), "");
  ASSERT_TRUE(Start(*streams[1], kEndlessRows));
  streams[1] = nullptr;
  EXPECT_EQ(Ask(*streams[0], "INSERT INTO t VALUES('kept')"), "");
  EXPECT_EQ(Ask(*streams[0], "SELECT group_concat(x) FROM t"), "kept");

  ASSERT_TRUE(Start(*streams[2], Text("SELECT count(*) FROM (", kEndlessRows, ")")));
  std::promise<void> woken;
  ASSERT_TRUE(streams[2]->WhenAnswered([&] { woken.set_value(); }));
  streams[2]->Cancel();
  woken.get_future().wait();
  EXPECT_FALSE(streams[2]->is_unanswered_unbegun());
  EXPECT_EQ(Ask(*streams[0], "SELECT 'here'"), "here");
}

TEST_P(SharedLinksTest, ARefusedSessionHasRunNothing) {
  node_.Become("writer", 2, /*max_sessions=*/2);
  const Stream first = Open();
  ASSERT_EQ(Ask(*first, "CREATE TABLE t(x)"), "");
  const Stream second = Open();
  ASSERT_EQ(Ask(*second, "SELECT 'here'"), "here");
  // A link that has been refused once waits for the node's answer.
  absl::StatusOr<Stream> refused;
  while ((refused = TryOpen()).ok()) {
    EXPECT_THAT(Ask(**refused, "INSERT INTO t VALUES(1)"), HasSubstr("sessions"));
    EXPECT_TRUE((*refused)->is_unanswered_unbegun());
  }
  EXPECT_TRUE(absl::IsResourceExhausted(refused.status())) << refused.status();
  EXPECT_EQ(Ask(*first, "SELECT count(*) || '' FROM t"), "0");
}

TEST_P(SharedLinksTest, AChangeOfRoleEndsSessionsInOrder) {
  const Stream stream = Open();
  ASSERT_EQ(Ask(*stream, "SELECT 'here'"), "here");
  node_.Become("reader", 1);
  EXPECT_THAT(Ask(*stream, "SELECT 'here'"), HasSubstr("changes its role"));
  EXPECT_TRUE(stream->is_unanswered_unbegun());
  // The refusal may arrive before Open returns.
  const absl::StatusOr<Stream> next = TryOpen();
  EXPECT_THAT(next.ok() ? Ask(**next, "SELECT 'here'") : Text(next.status().message()),
              HasSubstr("not the writer"));
}

TEST_P(SharedLinksTest, ABrokenLinkPromisesNothingOfItsRequests) {
  const std::vector<Stream> streams = OpenOnOneLink(2);
  ASSERT_EQ(Ask(*streams[1], "SELECT 'here'"), "here");
  ASSERT_TRUE(Start(*streams[0], Text("SELECT count(*) FROM (", kEndlessRows, ")")));
  node_.Kill();
  v1::SqlResponse response;
  EXPECT_FALSE(streams[0]->Receive(&response));
  EXPECT_FALSE(streams[0]->is_unanswered_unbegun());
  EXPECT_FALSE(streams[1]->Receive(&response));
  EXPECT_FALSE(Start(*streams[1], "SELECT 1"));
}

TEST_P(SharedLinksTest, OneSilentLinkRetiresAllLinksOfItsNode) {
  const auto relay = fault::Relay::Start().value();
  const std::string way = Text("ipv4:127.0.0.1:", *relay->AddLink("edge", "a", node_.address()));
  const auto open = [&] {
    return links_.Open({node_.address(), way}, absl::Now() + absl::Seconds(60)).value();
  };
  const Stream transaction = open();
  ASSERT_EQ(Ask(*transaction, "BEGIN READ ONLY"), "");
  ASSERT_TRUE(
      testing::Await([&] { return links_.size(node_.address()) == SharedLinks::kLinksOfNode; }));

  ASSERT_OK(relay->Set("edge", "a", {.there = {.is_stalled = true}}));
  EXPECT_THAT(Ask(*open(), "SELECT 'here'"), HasSubstr("does not answer"));
  EXPECT_EQ(links_.size(node_.address()), 0) << "the next session gets a new link";

  relay->HealAll();
  EXPECT_EQ(Ask(*open(), "SELECT 'here'"), "here");
  EXPECT_EQ(Ask(*transaction, "COMMIT"), "") << "an idle transaction outlasts a pause";
}

INSTANTIATE_TEST_SUITE_P(Ways, SharedLinksTest,
                         ::testing::Values(Way::kChannel, Way::kChannelByTls), NameOf);

}  // namespace
}  // namespace sextant::client
