// The promises of a cluster, told once and checked on both kinds of it: in one process, and real
// binaries.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <string>

#include "tests/integration/both_clusters.h"
#include "tests/integration/command.h"
#include "tests/integration/ledger.h"
#include "tests/integration/sql_client.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

class ClusterTest : public BothClustersTest {};
INSTANTIATE_TEST_SUITE_P(Kinds, ClusterTest, BothClusters(), KindName);

TEST_P(ClusterTest, AnswersSqlAndSurvivesBadSql) {
  SqlClient client(cluster_->sql_endpoint());
  ASSERT_OK(client.Execute("CREATE TABLE t(a INTEGER PRIMARY KEY, b TEXT)").status());
  ASSERT_OK(client.Execute("INSERT INTO t(b) VALUES('x'),('y')").status());
  const auto bad = client.Execute("SELEC 1");
  EXPECT_EQ(bad.status().code(), absl::StatusCode::kInvalidArgument) << bad.status();
  EXPECT_THAT(std::string(bad.status().message()), ::testing::HasSubstr("syntax error"));
  EXPECT_EQ(client.QueryOne("SELECT group_concat(b) FROM t").value_or("?"), "x,y");
  ASSERT_OK(client.Execute("BEGIN; INSERT INTO t(b) VALUES('z'); ROLLBACK").status());
  EXPECT_EQ(client.QueryOne("SELECT count(*) FROM t").value_or("?"), "2");
}

TEST_P(ClusterTest, CommitsWithSixFiveAndFourSegmentsAndWaitsAtThree) {
  SqlClient client(cluster_->sql_endpoint());
  ASSERT_OK(client.Execute("CREATE TABLE t(a INTEGER PRIMARY KEY)").status());
  ASSERT_OK(client.Execute("INSERT INTO t VALUES(6)").status());
  ASSERT_OK(cluster_->KillNode("az1-a"));
  ASSERT_OK(client.Execute("INSERT INTO t VALUES(5)").status());
  ASSERT_OK(cluster_->KillNode("az2-b"));
  ASSERT_OK(client.Execute("INSERT INTO t VALUES(4)").status());

  ASSERT_OK(cluster_->KillNode("az3-a"));
  SqlClient impatient(cluster_->sql_endpoint());
  absl::Status refused;
  EXPECT_TRUE(Await([&] {  // until then it had too much to do, and nothing was done
    refused =
        impatient.Execute("INSERT INTO t VALUES(3)", /*atomic=*/false, absl::Milliseconds(500))
            .status();
    return client::IsOutcomeUnknown(refused);
  }));
  EXPECT_EQ(refused.code(), absl::StatusCode::kDeadlineExceeded) << refused;
  // Reads of what is durable go on.
  SqlClient reader(cluster_->sql_endpoint());
  EXPECT_EQ(reader.QueryOne("SELECT count(*) FROM t WHERE a >= 4").value_or("?"), "3");

  // A patient commit goes on by itself when the fourth segment returns.
  auto patient = std::async(std::launch::async, [&] {
    return client.Execute("INSERT INTO t VALUES(2)", false, absl::Seconds(60)).status();
  });
  EXPECT_EQ(patient.wait_for(std::chrono::milliseconds(300)), std::future_status::timeout);
  ASSERT_OK(cluster_->StartNode("az3-a"));
  ASSERT_OK(patient.get());
  // The unknown one was appended before the patient one, so it is there as well.
  EXPECT_EQ(
      client.QueryOne("SELECT group_concat(a) FROM (SELECT a FROM t ORDER BY a)").value_or("?"),
      "2,3,4,5,6");
}

TEST_P(ClusterTest, AnyTwoNodesMayDieInMidLoad) {
  ASSERT_OK(Ledger::Create(cluster_->sql_endpoint()));
  Ledger ledger(cluster_->sql_endpoint(), 3);
  ASSERT_OK(ledger.WaitForProgress(50));
  ASSERT_OK(cluster_->KillNode("az1-b"));
  ASSERT_OK(ledger.WaitForProgress(20));
  ASSERT_OK(cluster_->KillNode("az3-a"));
  ASSERT_OK(ledger.WaitForProgress(50));
  ASSERT_OK(cluster_->StartNode("az1-b"));
  ASSERT_OK(cluster_->StartNode("az3-a"));
  ASSERT_OK(ledger.WaitForProgress(50));
  // Two others now: only if the first two caught up can the load go on.
  ASSERT_OK(cluster_->KillNode("az2-a"));
  ASSERT_OK(cluster_->KillNode("az2-b"));
  ASSERT_OK(ledger.WaitForProgress(50));
  ledger.Stop();
  ASSERT_OK(ledger.Verify(cluster_->sql_endpoint()));
}

TEST_P(ClusterTest, WriterKilledInMidLoadLosesNothingAcknowledged) {
  ASSERT_OK(Ledger::Create(cluster_->sql_endpoint()));
  Ledger ledger(cluster_->sql_endpoint(), 3);
  for (int round = 0; round < 3; ++round) {
    ASSERT_OK(ledger.WaitForProgress(40));
    ASSERT_OK(cluster_->KillWriter());
    ASSERT_OK(cluster_->Up());
  }
  ASSERT_OK(ledger.WaitForProgress(40));
  ledger.Stop();
  ASSERT_OK(ledger.Verify(cluster_->sql_endpoint()));
}

TEST_P(ClusterTest, EverythingKilledAtOnceComesBackWithEveryAcknowledgedRow) {
  ASSERT_OK(Ledger::Create(cluster_->sql_endpoint()));
  Ledger ledger(cluster_->sql_endpoint(), 3);
  for (int round = 0; round < 2; ++round) {
    ASSERT_OK(ledger.WaitForProgress(60));
    ASSERT_OK(cluster_->KillAll());
    ASSERT_OK(cluster_->Up());
  }
  ASSERT_OK(ledger.WaitForProgress(20));
  ledger.Stop();
  ASSERT_OK(ledger.Verify(cluster_->sql_endpoint()));
}

TEST_P(ClusterTest, WriterRecoversWithTwoNodesGone) {
  ASSERT_OK(Ledger::Create(cluster_->sql_endpoint()));
  Ledger ledger(cluster_->sql_endpoint(), 2);
  ASSERT_OK(ledger.WaitForProgress(40));
  ASSERT_OK(cluster_->KillNode("az2-a"));
  ASSERT_OK(cluster_->KillNode("az3-b"));
  ASSERT_OK(cluster_->KillWriter());
  ASSERT_OK(cluster_->StartWriter());
  ASSERT_OK(ledger.WaitForProgress(40));
  // The two return with a tail that the recovery may have cut off: they must learn so before they
  // count.
  ASSERT_OK(cluster_->StartNode("az2-a"));
  ASSERT_OK(cluster_->StartNode("az3-b"));
  ASSERT_OK(cluster_->KillNode("az1-a"));
  ASSERT_OK(cluster_->KillNode("az1-b"));
  ASSERT_OK(ledger.WaitForProgress(40));
  ledger.Stop();
  ASSERT_OK(ledger.Verify(cluster_->sql_endpoint()));
}

}  // namespace
}  // namespace sextant::testing
