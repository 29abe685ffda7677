// Interleaves random transactions of all kinds, and then runs them one after the other on a plain
// SQLite: those that committed at their commit, and all others at their snapshot. Every reply and
// the final contents must be the same.
#include <algorithm>
#include <deque>
#include <tuple>

#include "absl/strings/str_replace.h"
#include "common/base/prng.h"
#include "tests/support/sql/concurrent_fixture.h"

namespace sextant::sql {
namespace {

constexpr char kSerialSchema[] =
    "CREATE TABLE a(id INTEGER PRIMARY KEY, k UNIQUE, v); CREATE TABLE b(k PRIMARY KEY, v) WITHOUT "
    "ROWID; CREATE TABLE c(n); INSERT INTO c VALUES(0); CREATE INDEX a_v ON a(v);"
    "CREATE TRIGGER g AFTER DELETE ON a BEGIN UPDATE c SET n = n + 1; END;"
    "WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n LIMIT 40) "
    "INSERT INTO b SELECT i, printf('%0400d', i) FROM n";
constexpr char kSerialContents[] = "SELECT * FROM a; SELECT * FROM b; SELECT * FROM c";

// $k and $v stand for random numbers, and $id for the id that the row gets.
constexpr const char* kSerialStatements[] = {
    "SELECT v FROM a WHERE k = $k",
    "SELECT v FROM a WHERE k = $k FOR UPDATE",
    "SELECT count(*), sum(v) FROM a WHERE v BETWEEN $v AND $v + 2",
    "SELECT v FROM b WHERE k = $k",
    "SELECT n / 8 FROM c",
    "INSERT INTO a VALUES($id, $k, $v)",
    "REPLACE INTO a VALUES($id, $k, $v)",
    "INSERT OR IGNORE INTO a(id, k, v) VALUES($id, $k, (SELECT n FROM c) % 7)",
    "INSERT OR IGNORE INTO a(id, k, v) SELECT $id, $k, $v",
    "UPDATE a SET v = v + 1 WHERE k = $k",
    "UPDATE a SET v = $v WHERE k = $k RETURNING id",
    "DELETE FROM a WHERE k = $k",
    "REPLACE INTO b VALUES($k, printf('%0400d', $v))",
    "UPDATE c SET n = n + 1",
    "SAVEPOINT s",
    "ROLLBACK TO s",
    "CREATE INDEX IF NOT EXISTS a_kv ON a(k, v)",
    "DROP INDEX IF EXISTS a_kv"};

struct SerialTransaction {
  std::vector<std::pair<std::string, std::string>> steps;  // with what each showed
  Lsn point;
  bool has_committed = false;
};

std::string ShownBy(const Answer& answer, const std::string& sql) {
  if (!answer.ok()) return answer.message();
  return Text(answer.rows(), Classify(sql).changes_rows() ? answer.results[0].changes : 0);
}

bool IsTimeout(const Answer& answer) {
  return answer.message().starts_with("timed out waiting for a row");
}

class PlainDatabase {
 public:
  PlainDatabase() { sqlite3_open(":memory:", &db_); }
  ~PlainDatabase() { sqlite3_close(db_); }
  PlainDatabase(const PlainDatabase&) = delete;
  PlainDatabase& operator=(const PlainDatabase&) = delete;

  // In the form of ShownBy.
  std::string Run(const std::string& sql) {
    std::string rows;
    const auto add = [](void* to, int count, char** values, char** /*names*/) {
      for (int i = 0; i < count; ++i) {
        *static_cast<std::string*>(to) +=
            Text(values[i] != nullptr ? values[i] : "NULL", i + 1 < count ? "|" : ";");
      }
      return 0;
    };
    if (sqlite3_exec(db_, sql.c_str(), add, &rows, nullptr) != SQLITE_OK)
      return sqlite3_errmsg(db_);
    return Text(rows, Classify(sql).changes_rows() ? sqlite3_changes(db_) : 0);
  }

 private:
  sqlite3* db_ = nullptr;
};

class SerialOrderTest : public ConcurrentTest, public ::testing::WithParamInterface<int> {
 protected:
  struct Player {
    explicit Player(SqlExecutor& executor) : client(executor) {}
    SqlClient client;
    std::optional<SerialTransaction> open;
  };

  // One thread plays all sessions, so a statement whose row lock is not free fails at once.
  SerialOrderTest() : ConcurrentTest({.max_row_lock_wait = absl::ZeroDuration()}) {}

  void Begin(Player& player) {
    constexpr const char* kBegins[] = {
        "BEGIN CONCURRENT", "BEGIN CONCURRENT", "BEGIN CONCURRENT", "BEGIN DEFERRED", "BEGIN", ""};
    const std::string begin = kBegins[prng_.Below(std::size(kBegins))];
    player.open.emplace();
    if (!begin.empty()) {
      Do(player.client, {begin});
    } else {
      RunOne(player, std::size(kSerialStatements) - 4);
    }
  }

  // Runs one of the first `choices` statements.
  void RunOne(Player& player, size_t choices) {
    const std::string sql =
        absl::StrReplaceAll(kSerialStatements[prng_.Below(choices)],
                            {{"$k", Text(prng_.Below(40))}, {"$v", Text(prng_.Below(30))}});
    const Lsn head = volume_.head();
    const Answer answer = player.client.Run(absl::StrReplaceAll(sql, {{"$id", "NULL"}}));
    if (IsConflict(answer) || answer.is_rolled_back) return End(player, "ROLLBACK");
    if (IsTimeout(answer)) return answer.in_transaction ? void() : player.open.reset();
    const bool has_inserted = answer.ok() && answer.results[0].changes > 0;
    const std::string id = has_inserted ? Text(answer.results[0].last_insert_rowid) : "NULL";
    player.open->steps.emplace_back(absl::StrReplaceAll(sql, {{"$id", id}, {" FOR UPDATE", ""}}),
                                    ShownBy(answer, sql));
    player.open->point = answer.position;
    if (!answer.in_transaction) Finish(player, head);
  }

  void End(Player& player, const std::string& sql) {
    const Lsn head = volume_.head();
    const Answer answer = player.client.Run(sql);
    EXPECT_TRUE(answer.ok() || IsConflict(answer) || IsTimeout(answer)) << answer.message();
    if (answer.ok() && sql == "COMMIT") player.open->point = answer.position;
    Finish(player, head);
  }

  void Finish(Player& player, Lsn head_before) {
    player.open->has_committed = volume_.head() != head_before;
    history_.push_back(*std::exchange(player.open, std::nullopt));
  }

  void Play(int steps) {
    std::deque<Player> players;
    for (int i = 0; i < 5; ++i) players.emplace_back(*executor_);
    for (int step = 0; step < steps; ++step) {
      const auto holder =
          std::ranges::find_if(players, [](Player& p) { return HasWriteLock(p.client); });
      Player& player = holder != players.end() ? *holder : players[prng_.Below(players.size())];
      if (!player.open.has_value()) {
        Begin(player);
      } else if (prng_.OneIn(4)) {
        End(player, prng_.OneIn(8) ? "ROLLBACK" : "COMMIT");
      } else {
        RunOne(player, std::size(kSerialStatements));
      }
    }
    for (Player& player : players) {
      if (player.open.has_value()) End(player, "ROLLBACK");
    }
  }

  Prng prng_{static_cast<uint64_t>(GetParam())};
  std::vector<SerialTransaction> history_;
};

TEST_P(SerialOrderTest, GivesTheSameRepliesAndContents) {
  PlainDatabase plain;
  plain.Run(kSerialSchema);
  ASSERT_EQ(a_.Script(kSerialSchema).message(), "");
  Play(1500);
  std::ranges::stable_sort(history_, {}, [](const SerialTransaction& transaction) {
    return std::tuple(transaction.point, !transaction.has_committed);
  });
  for (const SerialTransaction& transaction : history_) {
    plain.Run("BEGIN");
    for (const auto& [sql, shown] : transaction.steps) {
      ASSERT_EQ(plain.Run(sql), shown) << sql << " at LSN " << transaction.point;
    }
    plain.Run(transaction.has_committed ? "COMMIT" : "ROLLBACK");
  }
  EXPECT_EQ(a_.Script(kSerialContents).rows() + "0", plain.Run(kSerialContents));
  EXPECT_GT(totals().conflicts, 0);
  EXPECT_GT(totals().lock_waits, 0);
  EXPECT_GT(totals().replays, 2 * totals().conflicts);
}

INSTANTIATE_TEST_SUITE_P(Seeds, SerialOrderTest, ::testing::Range(1, 13));

}  // namespace
}  // namespace sextant::sql
