// The server as a client of MySQL sees it, on a volume in memory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/prng.h"
#include "common/base/text.h"
#include "frontend/mysql/mysql_server.h"
#include "tests/support/await.h"
#include "tests/support/frontend_testing.h"
#include "tests/support/mysql_client.h"
#include "tests/support/repeated.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::frontend {
namespace {

using mysql::Escaped;
using mysql::FieldType;
using mysql::MysqlClient;
using mysql::Reply;
using ::sextant::testing::Repeated;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr int kInTransaction = 1;

class MysqlServerTest : public FrontendTest {
 protected:
  MysqlServerTest() {
    Open();
    Listen({});
  }
  void Listen(MysqlOptions options) {
    client_.reset();
    options.sessions = &sessions_;
    FrontendTest::Listen(options);
    client_ = Connect();
  }
  std::unique_ptr<MysqlClient> NewClient() const {
    return std::make_unique<MysqlClient>(server_->address());
  }
  std::unique_ptr<MysqlClient> Connect(uint32_t capabilities = 0) const {
    auto client = NewClient();
    EXPECT_EQ(client->LogIn({.capabilities = capabilities}).text(), "");
    return client;
  }
  std::string Run(const std::string& sql) { return client_->Query(sql).text(); }

  std::unique_ptr<MysqlClient> client_;
};

TEST_F(MysqlServerTest, StatementsAndTheirCounts) {
  EXPECT_EQ(Run("CREATE TABLE t (id INT NOT NULL AUTO_INCREMENT, a VARCHAR(9), b DECIMAL(9,2), "
                "PRIMARY KEY (id)) ENGINE=InnoDB"),
            "");
  const Reply inserted =
      client_->Query("INSERT INTO t(a, b) VALUES('x', 1), ('y', 2.5), (NULL, 3)");
  EXPECT_EQ(inserted.changes, 3u);
  EXPECT_EQ(inserted.insert_id, 1u) << "the first of them";
  EXPECT_EQ(Run("SELECT LAST_INSERT_ID(), ROW_COUNT()"), "1|3;");
  EXPECT_EQ(Run("INSERT INTO t(id, a) VALUES(2, 'z') ON DUPLICATE KEY UPDATE a = VALUES(a)"), "");
  const Reply rows = client_->Query("SELECT *, CONCAT(a, '!') FROM t ORDER BY id");
  EXPECT_EQ(rows.text(), "1|x|1.00|x!;2|z|2.50|z!;3|NULL|3.00|NULL;");
  EXPECT_THAT(rows.names, ElementsAre("id", "a", "b", "CONCAT(a, '!')"));
  EXPECT_THAT(rows.types, ElementsAre(FieldType::kLong, FieldType::kVarString, FieldType::kDecimal,
                                      FieldType::kVarString));
}

// As the tests of drivers have them.
TEST_F(MysqlServerTest, HabitsOfPrograms) {
  EXPECT_EQ(Run("DO 1"), "");
  EXPECT_EQ(client_->Execute(client_->Prepare("DO 1").statement, {}).text(), "");
  EXPECT_EQ(Run("-- only a comment"), "");
  EXPECT_EQ(client_->Query(" ").error, 1064);
  Run("CREATE TABLE t (value INT)");
  EXPECT_EQ(Run("INSERT INTO t (value) VALUE (7), (8)"), "");
  EXPECT_EQ(Run("SELECT value, CAST('2011-11-20 21:27:37' AS DATE) FROM t"),
            "7|2011-11-20;8|2011-11-20;");
}

TEST_F(MysqlServerTest, ErrorsHaveMysqlsNumbers) {
  Run("CREATE TABLE t (id INTEGER PRIMARY KEY, a TEXT NOT NULL CHECK (a <> 'no'))");
  Run("INSERT INTO t VALUES(1, 'x')");
  const std::pair<const char*, std::pair<int, const char*>> kExpected[] = {
      {"INSERT INTO t VALUES(1, 'y')", {1062, "23000"}},
      {"INSERT INTO t VALUES(2, NULL)", {1048, "23000"}},
      {"INSERT INTO t VALUES(2, 'no')", {3819, "HY000"}},
      {"SELEC 1", {1064, "42000"}},
      {"SELECT FROM t", {1064, "42000"}},
      {"SELECT 1; SELECT 2", {1064, "42000"}},
      {"SELECT 'a", {1064, "42000"}},
      {"SELECT * FROM u", {1146, "42S02"}},
      {"DESCRIBE u", {1146, "42S02"}},
      {"SELECT b FROM t", {1054, "42S22"}},
      {"SELECT `b` FROM t", {1054, "42S22"}},
      {"CREATE TABLE t(a)", {1050, "42S01"}},
      {"CALL p()", {1235, "42000"}},
      {"USE u", {1049, "42000"}},
      {"SELECT @@u", {1193, "HY000"}}};
  for (const auto& [sql, expected] : kExpected) {
    const Reply reply = client_->Query(sql);
    EXPECT_EQ(reply.error, expected.first) << sql << ": " << reply.message;
    EXPECT_EQ(reply.state, expected.second) << sql;
  }
  EXPECT_THAT(Run("CALL p()"), HasSubstr("keep the logic in your program"));
  EXPECT_EQ(client_->Command('\x63', "").error, 1047);
}

// What a driver escapes, and what it sends apart from the statement, arrives as the program has it.
TEST_F(MysqlServerTest, RandomTextsArriveAsTyped) {
  Run("CREATE TABLE t (id INTEGER PRIMARY KEY, a TEXT, b TEXT)");
  const uint32_t insert = client_->Prepare("INSERT INTO t VALUES(1, ?, ?)").statement;
  const uint32_t select = client_->Prepare("SELECT a, b FROM t WHERE a = ?").statement;
  const std::string_view kParts[] = {"\\",   "'",  "\"", std::string_view("\0", 1),
                                     "`",    "--", " ",  "#",
                                     "/*",   "*/", "\n", "%",
                                     "_",    ";",  "?",  "é",
                                     "𝄞",    "a",  "0",  ":a",
                                     "$b",   "@c", "[",  "]",
                                     "\x1a", "\r", "x'", "/*!",
                                     "\\'"};
  Prng prng(22);
  for (int i = 0; i < 500; ++i) {
    std::string text;
    for (uint64_t parts = prng.Below(9); parts > 0; --parts) {
      text += kParts[prng.Below(std::size(kParts))];
    }
    const std::string literal = Escaped(text);
    ASSERT_EQ(Run(Text("REPLACE INTO t(id, b, a) VALUES(1, ", literal, ",", literal, ")")), "");
    const std::string expected = Text(text, "|", text, ";");
    ASSERT_EQ(client_->Execute(select, {text}).text(), expected) << literal;
    ASSERT_EQ(Run(Text("DELETE FROM t WHERE a=", literal, " AND b IN('', ", literal, ")")), "");
    ASSERT_EQ(client_->Execute(insert, {text, text}).text(), "");
    ASSERT_EQ(Run("SELECT a, b FROM t WHERE b = " + literal), expected) << literal;
    ASSERT_EQ(Run("SELECT " + literal + ", 'end'"), text + "|end;") << literal;
    Run("DELETE FROM t");
  }
}

TEST_F(MysqlServerTest, PreparedStatements) {
  Run("CREATE TABLE t (a INT, b REAL, c BLOB)");
  const Reply insert = client_->Prepare("INSERT INTO t VALUES(?, ?, ?)");
  EXPECT_EQ(client_->Execute(insert.statement, {"7", "2.5", "\xff"}).changes, 1u);
  EXPECT_EQ(client_->Execute(insert.statement, {std::nullopt, std::nullopt, "x"}, 252).changes, 1u);
  const Reply select = client_->Prepare("SELECT a, b, c, a + 0.5 FROM t ORDER BY a DESC");
  EXPECT_THAT(select.types, ElementsAre(FieldType::kLong, FieldType::kDouble, FieldType::kBlob,
                                        FieldType::kDouble));
  EXPECT_EQ(client_->Execute(select.statement, {}).text(), "7|2.5|\xff|7.5;NULL|NULL|x|NULL;");
  std::string part;
  mysql::AppendInteger(insert.statement, 4, &part);
  mysql::AppendInteger(2, 2, &part);
  client_->Write("\x18" + part + "long ", 0);
  client_->Write("\x18" + part + "data", 0);
  EXPECT_EQ(client_->Execute(insert.statement, {"9", "1", ""}).text(), "");
  EXPECT_EQ(Run("SELECT c FROM t WHERE a = 9"), "long data;");
  client_->Write("\x19" + part.substr(0, 4), 0);  // close
  EXPECT_EQ(client_->Execute(insert.statement, {"1", "1", "1"}).error, 1243);
  EXPECT_EQ(client_->Prepare("SELECT * FROM u").error, 1146);
  EXPECT_EQ(client_->Execute(client_->Prepare("BEGIN").statement, {}).status & kInTransaction, 1);
  EXPECT_EQ(client_->Execute(client_->Prepare("COMMIT").statement, {}).status & kInTransaction, 0);
}

TEST_F(MysqlServerTest, TransactionsAndAutocommit) {
  Run("CREATE TABLE t (a)");
  const auto other = Connect();
  EXPECT_EQ(client_->Query("START TRANSACTION").status & kInTransaction, 1);
  Run("INSERT INTO t VALUES(1)");
  EXPECT_EQ(other->Query("SELECT count(*) FROM t").text(), "0;");
  EXPECT_EQ(client_->Query("COMMIT").status & kInTransaction, 0);
  EXPECT_EQ(other->Query("SELECT count(*) FROM t").text(), "1;");
  EXPECT_EQ(Run("COMMIT"), "") << "there is none, as in MySQL";
  // Programs in Python begin so.
  Run("SET AUTOCOMMIT = 0");
  EXPECT_EQ(client_->Query("SELECT * FROM t").status & kInTransaction, 1);
  EXPECT_EQ(other->Query("INSERT INTO t VALUES(2)").text(), "") << "a reader keeps nobody waiting";
  const Reply conflict = client_->Query("UPDATE t SET a = 3");
  EXPECT_EQ(conflict.error, 1213);
  EXPECT_EQ(conflict.state, "40001");
  EXPECT_EQ(client_->Query("INSERT INTO t VALUES(4)").error, 1213) << "no half of a transaction";
  EXPECT_EQ(Run("ROLLBACK"), "");
  Run("INSERT INTO t VALUES(5)");
  Run("ROLLBACK");
  EXPECT_EQ(Run("SELECT group_concat(a) FROM t"), "1,2;");
  Run("CREATE TABLE u (a)");
  EXPECT_EQ(other->Query("SHOW TABLES").text(), "t;u;") << "definitions commit by themselves";
}

TEST_F(MysqlServerTest, AFailoverInATransactionEndsTheConnection) {
  Run("CREATE TABLE t (a)");
  const auto idle = Connect();
  Run("BEGIN");
  Run("INSERT INTO t VALUES(1)");
  Close();
  Open();
  const Reply commit = client_->Query("COMMIT");
  EXPECT_EQ(commit.error, 1053);
  EXPECT_THAT(commit.message, HasSubstr("another node is the writer now"));
  EXPECT_THAT(commit.message, HasSubstr("connect again and repeat it"));
  EXPECT_TRUE(client_->IsClosed());
  EXPECT_EQ(idle->Query("SELECT count(*) FROM t").text(), "0;") << "who had nothing open goes on";
}

TEST_F(MysqlServerTest, IdleConnectionsHoldNoSession) {
  std::vector<std::unique_ptr<MysqlClient>> clients;
  for (int i = 0; i < 50; ++i) {
    clients.push_back(Connect());
    EXPECT_EQ(clients.back()->Query("SELECT 1").text(), "1;");
  }
  EXPECT_LE(executor_->open_sessions(), 1u) << "of 8 that there may be";
}

TEST_F(MysqlServerTest, ManyRowsAndManyStatements) {
  const std::string rows =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 30000) SELECT ";
  EXPECT_EQ(client_->Query(rows + "i, hex(zeroblob(100)) FROM n").rows.size(), 30'000u);
  const Reply mixed = client_->Query(rows + "iif(i < 20000, i, 'text') FROM n");
  EXPECT_EQ(mixed.error, 1366) << "a client would take the text for a number";
  EXPECT_EQ(client_->Query("SELECT length(hex(zeroblob(9000000)))").text(), "18000000;");
  EXPECT_EQ(client_->Query("SELECT hex(zeroblob(9000000))").rows[0][0]->size(), 18'000'000u);
  const auto many = Connect(MysqlClient::kManyStatements);
  EXPECT_EQ(many->Query("SELECT 1; SELECT 'a;b'; ").text(), "1;");
  EXPECT_EQ(many->ReadReply(false).text(), "a;b;");
}

// Programs send these when they begin, whatever the database.
TEST_F(MysqlServerTest, SettingsOfSqlitePrograms) {
  for (const char* sql : {"PRAGMA journal_mode=WAL", "PRAGMA synchronous=NORMAL",
                          "PRAGMA busy_timeout=5000", "PRAGMA mmap_size=268435456",
                          "PRAGMA temp_store=MEMORY", "PRAGMA journal_size_limit=1000000"}) {
    const Reply reply = client_->Query(sql);
    EXPECT_EQ(reply.error, 0) << sql << reply.message;
    EXPECT_EQ(reply.rows.size(), 1u) << sql;
  }
  EXPECT_EQ(Run("PRAGMA journal_mode=WAL"), "memory;") << "what is in force";
}

TEST_F(MysqlServerTest, WhatTheShellsAsk) {
  Run("CREATE TABLE note (id INTEGER PRIMARY KEY, body VARCHAR(20) NOT NULL DEFAULT 'x')");
  Run("CREATE UNIQUE INDEX bodies ON note(body)");
  EXPECT_EQ(Run("show tables"), "note;");
  EXPECT_EQ(Run("show tables like 'no\\_%'"), "");
  EXPECT_EQ(Run("describe note"),
            "id|integer|NO|PRI|NULL|auto_increment;body|varchar(20)|NO|UNI|x|;");
  EXPECT_EQ(Run("show index from note where Non_unique = 0"),
            "note|0|PRIMARY|1|id|A|NULL|NULL|NULL||BTREE|||YES|NULL;"
            "note|0|bodies|1|body|A|NULL|NULL|NULL||BTREE|||YES|NULL;");
  EXPECT_EQ(Run("select table_name from information_schema.tables where table_schema = database()"),
            "note;");
  EXPECT_EQ(
      Run("select c.column_name from information_schema.columns c where c.column_key = 'PRI'"),
      "id;");
  Run("CREATE VIEW bodies_of AS SELECT body FROM note");
  const Reply view = client_->Query("show create view bodies_of");
  EXPECT_THAT(view.names,
              ElementsAre("View", "Create View", "character_set_client", "collation_connection"));
  EXPECT_EQ(view.text(),
            "bodies_of|CREATE VIEW `bodies_of` AS SELECT body FROM note|utf8mb4|"
            "utf8mb4_general_ci;");
  EXPECT_EQ(Run("select @@version_comment limit 1"), "Sextant;");
  EXPECT_EQ(Run("select USER(), CONNECTION_ID() > 0"), "ann@%|1;");
  EXPECT_EQ(Run("show variables like 'autocommit'"), "autocommit|ON;");
  client_->Write(std::string("\x04note\0", 6), 0);
  EXPECT_THAT(client_->Read(), HasSubstr("id"));
  EXPECT_THAT(client_->Read(), HasSubstr("body"));
  EXPECT_EQ(client_->Read()[0], '\xfe');
  client_->Write("\x09", 0);
  EXPECT_THAT(client_->Read(), HasSubstr("Uptime: "));
}

TEST_F(MysqlServerTest, SlowSilentAndTooManyClientsAreLetGo) {
  using std::chrono::milliseconds;
  Listen({.limits = {.login = milliseconds(50)}});
  EXPECT_NE(NewClient()->Read(), "");
  const auto silent = NewClient();
  silent->Read();
  EXPECT_TRUE(silent->IsClosed());
  Listen({.limits = {.read = milliseconds(50)}});
  client_->WriteRaw(std::string("\x09\0\0\0\x03SEL", 8));
  EXPECT_TRUE(client_->IsClosed()) << "the rest never comes";
  Listen({.limits = {.idle = milliseconds(50)}});
  EXPECT_TRUE(client_->IsClosed());
  Listen({.limits = {.max_packet_bytes = 1000}});
  EXPECT_EQ(client_->Query(std::string(1001, ' ')).error, 1153);
  EXPECT_TRUE(client_->IsClosed());
  Listen({.limits = {.max_connections = 1}});
  EXPECT_THAT(NewClient()->LogIn().text(), HasSubstr("1040 Too many connections"));
}

TEST_F(MysqlServerTest, ASessionSetsItsOwnTimeouts) {
  const std::chrono::hours never(24);
  Listen({.limits = {.idle = never, .read = never, .write = never}});
  const auto idle = Connect(), reading = Connect(), writing = Connect();
  EXPECT_EQ(Run("SET net_write_timeout = 86400"), "");
  EXPECT_EQ(Run("SELECT @@net_write_timeout, @@global.net_write_timeout"), "86400|60;");
  EXPECT_EQ(idle->Query("SET wait_timeout = 1").text(), "");
  EXPECT_EQ(reading->Query("SET net_read_timeout = 1").text(), "");
  reading->WriteRaw(std::string("\x09\0\0\0\x03SEL", 8));
  EXPECT_EQ(writing->Query("SET net_write_timeout = 1").text(), "");
  writing->Write(
      "\x03"
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000) "
      "SELECT REPEAT('x', 100000) FROM n",
      0);
  EXPECT_TRUE(testing::Await([this] { return sessions_.List({}).size() == 1; }));
  EXPECT_EQ(Run("SELECT 1"), "1;");
}

TEST_F(MysqlServerTest, OwnParametersStandBetweenTheClients) {
  const std::string bytes(5000, 'x');
  const Reply select =
      client_->Prepare("SELECT length(_binary'" + bytes + "'), ?, hex('a\\0'), ?, ROW_COUNT()");
  EXPECT_EQ(client_->Execute(select.statement, {"one", "two"}).text(), "5000|one|6100|two|-1;");
}

TEST_F(MysqlServerTest, ParametersHaveALimit) {
  const auto select = [](size_t count) {
    return "SELECT 'z' IN (" + Repeated("?,", count - 1) + "?)";
  };
  std::vector<std::optional<std::string>> values(65'535);
  values.back() = "z";
  EXPECT_EQ(client_->Execute(client_->Prepare(select(65'535)).statement, values).text(), "1;");
  const Reply refused = client_->Prepare(select(65'536));
  EXPECT_EQ(refused.error, 1390);
  EXPECT_THAT(refused.message, HasSubstr("65535"));
}

TEST_F(MysqlServerTest, MaxAllowedPacketIsTheLimitOfAStatement) {
  const size_t most = std::stoul(Run("SELECT @@max_allowed_packet"));
  const std::string head = "SELECT length(_binary'", tail = "')";
  const size_t bytes = most - 1 - head.size() - tail.size();  // a byte names the command
  EXPECT_EQ(Run(head + std::string(bytes, 'x') + tail), Text(bytes, ";"));
  const Reply refused = client_->Query(head + std::string(bytes + 1, 'x') + tail);
  EXPECT_EQ(refused.error, 1153);
  EXPECT_THAT(refused.message, HasSubstr(Text(most, " bytes (max_allowed_packet)")));
  EXPECT_EQ(Connect()->Query("SELECT zeroblob(70000000)").error, 1153);
}

TEST_F(MysqlServerTest, SessionsHaveALimit) {
  std::vector<std::unique_ptr<MysqlClient>> clients;
  for (int i = 0; i < 8; ++i) {
    clients.push_back(Connect());
    ASSERT_EQ(clients.back()->Query("START TRANSACTION READ ONLY").text(), "");
  }
  const Reply refused = client_->Query("BEGIN");
  EXPECT_EQ(refused.error, 1040);
  EXPECT_THAT(refused.message, HasSubstr("8 are open (--sql-max-sessions)"));
  EXPECT_TRUE(client_->IsClosed()) << "what follows was meant for the transaction";
}

TEST_F(MysqlServerTest, AClientThatLeavesStopsItsStatement) {
  const std::string forever =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n";
  client_->Write("\x03" + forever, 0);
  EXPECT_TRUE(sql::Eventually([this] { return executor_->open_sessions() == 1; }));
  client_.reset();
  EXPECT_TRUE(sql::Eventually([this] { return executor_->open_sessions() == 0; }));
}

}  // namespace
}  // namespace sextant::frontend
