// Checks of how transactions, statements and sessions end, and of who can end them.
#include <chrono>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "tests/integration/entrances/entrance_testing.h"
#include "tests/support/await.h"

namespace sextant::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

constexpr char kByteOrderMark[] = "\xEF\xBB\xBF";
constexpr char kInTransaction[] = "idle in transaction";
// Shorter than kLongQuery runs, so that a statement that was not stopped fails its check.
constexpr std::chrono::seconds kEndTimeout(30);

// The sessions of `user` in `state` that `sextant session list` shows to `viewer`.
std::vector<nlohmann::json> Sessions(const std::string& user, const std::string& state,
                                     const std::string& viewer = "") {
  const CommandResult list = SecureCluster::Get().Sextant("session list --output json", viewer);
  EXPECT_EQ(list.exit_code, 0) << list.errors;
  std::vector<nlohmann::json> found;
  if (list.exit_code != 0) return found;
  const nlohmann::json listed = nlohmann::json::parse(list.output);
  for (const nlohmann::json& session : listed.at("sessions")) {
    if (session.at("user") == user && session.at("state") == state) found.push_back(session);
  }
  return found;
}

// Waits until `user` has exactly one session in `state`, and returns its id. Empty: the check has
// failed.
std::string AwaitSession(const Entrance& entrance, const std::string& user,
                         const std::string& state) {
  std::vector<nlohmann::json> found;
  Await(
      [&] { return (found = Sessions(user, state)).size() == 1 || ::testing::Test::HasFailure(); },
      kEndTimeout);
  EXPECT_THAT(found, SizeIs(1)) << user << ", " << state;
  if (found.size() != 1) return "";
  EXPECT_EQ(found[0].at("protocol"), entrance.protocol->listed_as);
  return found[0].at("id").dump();
}

// The error of a write that waits only briefly for the write lock. Empty: it succeeded.
std::string TryToWrite() {
  return SecureCluster::Get()
      .Sextant("sql --timeout-ms 100 --patience-ms 0 -e 'DELETE FROM note WHERE id = 0'")
      .errors;
}
bool AwaitLockHeld() {
  return Await(
      [] { return TryToWrite().find("timed out waiting for the write lock") != std::string::npos; },
      kEndTimeout);
}
bool AwaitLockFree() {
  return Await([] { return TryToWrite().empty(); }, kEndTimeout);
}

// Opens a transaction. Where the entrance writes, the transaction inserts the row `id`.
::testing::AssertionResult OpenTransaction(const Entrance& entrance, Connection& connection,
                                           int64_t id) {
  Answer answer = connection.Run(entrance.writes() ? "BEGIN" : entrance.begin_read_only());
  if (answer.ok()) {
    answer = connection.Run(entrance.writes() ? Text("INSERT INTO note VALUES(", id, ", 'x')")
                                              : "SELECT count(*) FROM note");
  }
  return ::testing::AssertionResult(answer.ok()) << answer.text();
}

// COMMIT, after a byte order mark where the entrance accepts one.
std::string MarkedCommit(const Entrance& entrance) {
  return Text(entrance.has_mysql_dialect() ? "" : kByteOrderMark, "COMMIT");
}

std::string LongInsert(int64_t id) {
  return Text("INSERT INTO note SELECT ", id, ", (", kLongQuery, ")");
}

TEST_P(WritingEntranceWithSessions, CommitAfterAByteOrderMarkDoesWhatItReports) {
  const int64_t first = NewId(), second = NewId();
  const auto connection = Connect(kWriter);
  ASSERT_TRUE(OpenTransaction(entrance_, *connection, first));
  if (entrance_.has_mysql_dialect()) {  // which refuses the mark, and leaves the transaction open
    ASSERT_THAT(connection->Run(Text(kByteOrderMark, "COMMIT")), IsRefused({.mysql = "1064"}));
    EXPECT_EQ(Count(first), "0;");
  }
  ASSERT_THAT(connection->Run(MarkedCommit(entrance_)), Succeeds());
  EXPECT_EQ(Count(first), "1;");
  ASSERT_THAT(connection->Run(Insert(second)), Succeeds());
  EXPECT_EQ(Count(second), "1;") << "the transaction is over, so this commits by itself";
}

// The writer dies while the commit waits for a fourth segment. Recovery may find it.
TEST_P(RelayingEntrance, ALostCommitAfterAByteOrderMarkHasAnUnknownOutcome) {
  const auto connection = Connect(kWriter);
  ASSERT_TRUE(OpenTransaction(entrance_, *connection, NewId()));
  ASSERT_EQ(cluster_.Sextant("cluster pause az1 az2-a").exit_code, 0);
  connection->Send(MarkedCommit(entrance_));
  ASSERT_TRUE(Await([&] { return cluster_.Metric(Node::kWriter, "sextant_commits_waiting") > 0; },
                    kEndTimeout));
  ASSERT_EQ(cluster_.Sextant("cluster kill writer").exit_code, 0);
  ASSERT_EQ(cluster_.Sextant("cluster resume az1 az2-a").exit_code, 0);
  cluster_.Up();
  const Answer answer = connection->Receive();
  EXPECT_TRUE(answer.is_outcome_unknown) << answer.text();
}

TEST_P(EntranceWithSessions, AKilledSessionIsRolledBack) {
  const int64_t row = NewId();
  const auto connection = Connect(kWriter);
  ASSERT_TRUE(OpenTransaction(entrance_, *connection, row));
  const std::string id = AwaitSession(entrance_, kWriter, kInTransaction);
  ASSERT_NE(id, "");
  ASSERT_EQ(cluster_.Sextant("session kill " + id, kAdmin).exit_code, 0);
  EXPECT_THAT(cluster_.Sql(Insert(NewId())), Succeeds()) << "without the client's next request";
  const Answer commit = connection->Run("COMMIT");
  EXPECT_THAT(commit, Not(Succeeds()));
  EXPECT_EQ(Count(row), "0;");
  EXPECT_THAT(Sessions(kWriter, kInTransaction), IsEmpty());
}

TEST_P(EveryEntrance, AKilledStatementLeavesItsSession) {
  const auto connection = Connect(kWriter);
  // A session is listed as running until a moment after its client has the answer.
  ASSERT_TRUE(Await([] { return Sessions(kWriter, "running").empty(); }, kEndTimeout));
  ASSERT_FALSE(HasFailure());
  connection->Send(kLongQuery);
  const std::string id = AwaitSession(entrance_, kWriter, "running");
  ASSERT_NE(id, "");
  ASSERT_EQ(cluster_.Sextant("session kill --query " + id, kWriter).exit_code, 0);
  EXPECT_THAT(connection->Receive(),
              IsRefused({"killed", "CANCELLED", "SQLITE_INTERRUPT", "1317"}));
  EXPECT_EQ(connection->Run("SELECT 1").text(), "1;");
}

TEST_P(EveryEntrance, ARemovedUserIsOutAndRolledBack) {
  const std::string user = DisposableUser(entrance_);
  const int64_t row = NewId();
  const auto in_transaction = Connect(user), running = Connect(user);
  if (entrance_.has_sessions()) {
    ASSERT_TRUE(OpenTransaction(entrance_, *in_transaction, row));
  }
  running->Send(kLongQuery);
  AwaitSession(entrance_, user, "running");
  const CommandResult removed = cluster_.Sextant("user remove " + user);
  ASSERT_EQ(removed.exit_code, 0) << removed.errors;
  ASSERT_FALSE(HasFailure());
  EXPECT_THAT(running->Receive(), IsRefused({"", "UNAUTHENTICATED", "SQLITE_AUTH", "1045"}));
  EXPECT_THAT(in_transaction->Run("COMMIT"), Not(Succeeds()));
  EXPECT_EQ(Count(row), "0;");
  // An edge learns of the removal within a second. Until then its client is still logged in.
  EXPECT_TRUE(Await([&] { return !Connect(user)->Run("SELECT 1").ok(); },
                    entrance_.node == Node::kEdge ? kEndTimeout : std::chrono::seconds(0)));
}

TEST_P(EntranceWithSessions, OnlyAdminsSeeOrEndTheSessionsOfOthers) {
  const auto owner = Connect(kWriter);
  ASSERT_TRUE(OpenTransaction(entrance_, *owner, NewId()));
  const std::string id = AwaitSession(entrance_, kWriter, kInTransaction);
  ASSERT_NE(id, "");
  EXPECT_THAT(Sessions(kWriter, kInTransaction, kWriter), SizeIs(1));
  EXPECT_THAT(Sessions(kWriter, kInTransaction, kAdmin), SizeIs(1));
  EXPECT_THAT(Sessions(kWriter, kInTransaction, kOtherWriter), IsEmpty());
  EXPECT_EQ(cluster_.Sextant("session kill " + id, kOtherWriter).exit_code, 1);

  // The same in MySQL's dialect, which shows the sessions of all protocols at its node.
  const Entrance dialect =
      entrance_.has_mysql_dialect() ? entrance_ : Entrance{&kMysql, entrance_.node};
  const auto other = cluster_.Connect(dialect, kOtherWriter),
             admin = cluster_.Connect(dialect, kAdmin);
  const std::string line = Text(id, "|", kWriter, "|");
  EXPECT_THAT(other->Run("SHOW PROCESSLIST").text(),
              AllOf(Not(HasSubstr(line)), HasSubstr(kOtherWriter)));
  EXPECT_THAT(admin->Run("SHOW PROCESSLIST").text(), HasSubstr(line));
  EXPECT_EQ(other->Run("KILL " + id).code, "1095");
  EXPECT_THAT(owner->Run("SELECT 1"), Succeeds());
  EXPECT_THAT(admin->Run("KILL " + id), Succeeds());
  EXPECT_THAT(owner->Run("COMMIT"), Not(Succeeds()));
}

TEST_P(EntranceWithSessions, TheTimeLimitEndsAStatement) {
  const Refusal too_long{"max_execution_time", "DEADLINE_EXCEEDED", "SQLITE_INTERRUPT", "3024"};
  const std::string set =
      entrance_.has_mysql_dialect() ? "SET max_execution_time = " : "PRAGMA max_execution_time = ";
  const auto connection = Connect(kWriter);
  ASSERT_THAT(connection->Run(set + "20"), Succeeds());
  ASSERT_THAT(connection->Run(kLongQuery), IsRefused(too_long));
  if (entrance_.writes()) {
    const int64_t row = NewId();
    ASSERT_THAT(connection->Run(LongInsert(row)), IsRefused(too_long));
    EXPECT_EQ(Count(row), "0;");
  }
  ASSERT_THAT(connection->Run(set + "0"), Succeeds());
  EXPECT_EQ(connection->Run("SELECT 1").text(), "1;");
}

TEST_P(WritingEntranceWithSessions, ItIsNamedAsTheHolderOfTheWriteLock) {
  const auto holder = Connect(kWriter);
  ASSERT_TRUE(OpenTransaction(entrance_, *holder, NewId()));
  std::string error;
  ASSERT_TRUE(Await([&] {
    return (error = TryToWrite()).find("timed out waiting for the write lock") != std::string::npos;
  }));
  EXPECT_THAT(error, HasSubstr(Text("of user ", kWriter)));
  EXPECT_THAT(error, HasSubstr("session " + AwaitSession(entrance_, kWriter, kInTransaction)));
}

// The time-out takes ten seconds, so the writes at all entrances wait for it together.
std::map<std::string, Answer> TimeOutEverywhere() {
  const SecureCluster& cluster = SecureCluster::Get();
  const Entrance at{&kGrpc, Node::kWriter};
  const auto holder = cluster.Connect(at, kOtherWriter);
  EXPECT_TRUE(OpenTransaction(at, *holder, 0));
  std::map<std::string, std::unique_ptr<Connection>> waiting;
  for (const Entrance& entrance : kEntrances) {
    if (entrance.writes()) waiting[entrance.name()] = cluster.Connect(entrance, kWriter);
  }
  for (const auto& [name, connection] : waiting) connection->Send("DELETE FROM note WHERE id = 0");
  std::map<std::string, Answer> answers;
  for (const auto& [name, connection] : waiting) answers[name] = connection->Receive();
  return answers;
}

TEST_P(WritingEntrance, ALockTimeOutNamesTheHolder) {
  static const std::map<std::string, Answer> answers = TimeOutEverywhere();
  EXPECT_THAT(
      answers.at(entrance_.name()),
      IsRefused({Text("of user ", kOtherWriter), "DEADLINE_EXCEEDED", "SQLITE_BUSY", "1205"}));
}

TEST_P(WritingEntrance, AWriteEndsWithItsClient) {
  const int64_t row = NewId();
  auto connection = Connect(kWriter);
  connection->Send(LongInsert(row));
  ASSERT_TRUE(AwaitLockHeld());
  connection.reset();
  EXPECT_TRUE(AwaitLockFree());
  EXPECT_EQ(Count(row), "0;");
}

TEST_P(EveryEntrance, AReadEndsWithItsClient) {
  auto connection = Connect(kReader);
  connection->Send(kLongQuery);
  ASSERT_NE(AwaitSession(entrance_, kReader, "running"), "");
  connection.reset();
  EXPECT_TRUE(Await(
      [] { return Sessions(kReader, "running").empty() && Sessions(kReader, "ending").empty(); },
      kEndTimeout));
}

}  // namespace
}  // namespace sextant::testing
