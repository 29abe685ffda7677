// A transaction begins between two commits of a staging, and locks a row after the switch. It must
// see the old rows at first, and may commit only if it has then used the new ones.
#include <gtest/gtest.h>

#include <array>
#include <iostream>
#include <string>
#include <utility>

#include "common/base/prng.h"
#include "frontend/dialect/translate.h"
#include "tests/staging/faulty_volume.h"
#include "tests/staging/seeds.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::sql {
namespace {

// Each changes or removes the rows that the late transaction locks.
constexpr std::array kRemovals = {
    "TRUNCATE voucher",
    "DELETE FROM voucher",
    "UPDATE voucher SET worth = 7",
    "ALTER TABLE voucher DROP worth, ADD worth INT DEFAULT 8 AFTER id",
};
constexpr std::array kLevels = {Isolation::kReadCommitted, Isolation::kRepeatableRead,
                                Isolation::kSerializable};

class LateTransaction {
 public:
  explicit LateTransaction(uint64_t seed) : prng_(seed) {}

  // Returns whether the transaction has begun during the staging, and has committed.
  bool Play() {
    Load("ALTER DATABASE SET mysql_isolation = on");
    LoadByMysql("CREATE TABLE voucher(id INT AUTO_INCREMENT PRIMARY KEY, worth INT, pad BLOB)");
    Load("CREATE TABLE redeemed(id); INSERT INTO voucher(worth) VALUES(1), (2), (3)");
    Load("BEGIN IMMEDIATE");
    LoadByMysql(kRemovals[prng_.Below(kRemovals.size())]);
    Load(Text("WITH RECURSIVE n(i) AS (SELECT 100 UNION ALL SELECT i + 1 FROM n LIMIT ",
              prng_.Between(60, 120), ") INSERT INTO voucher SELECT i, 9, zeroblob(400) FROM n"));
    volume_.TakeCommits();
    const size_t begins_after = prng_.Between(1, 8);
    volume_.StartFaultAfter(begins_after, [this] { Begin(); });
    Load("COMMIT");
    volume_.EndFault();
    EXPECT_GT(volume_.TakeCommits().size(), begins_after);
    return Redeem(prng_.Between(1, 3));
  }

  const std::string& script() const { return script_; }

 private:
  std::string Load(const std::string& sql) {
    script_ += Text(sql, ";\n");
    const Answer answer = loader_.Script(sql);
    EXPECT_EQ(answer.message(), "");
    return answer.rows();
  }
  void LoadByMysql(std::string_view text) {
    script_ += Text(text, ";\n");
    const mysql::Plan plan = *mysql::Translate(&text);
    Request request = MakeRequest({plan.sql.sql});
    request.statements[0].mysql = {.source = plan.source, .is_definition = plan.is_definition};
    EXPECT_EQ(loader_.Run(std::move(request)).message(), "");
  }
  Answer RunLate(const std::string& sql) {
    script_ += Text("/* late, at level ", static_cast<int>(level_), " */ ", sql, ";\n");
    return late_.Run(
        Request{.statements = {{.sql = sql, .mysql = MysqlMode{.isolation = level_}}}});
  }

  void Begin() {
    EXPECT_EQ(RunLate("BEGIN CONCURRENT").message(), "");
    EXPECT_EQ(RunLate("SELECT count(*) FROM redeemed").rows(), "0;");
    if (prng_.OneIn(2)) {
      EXPECT_EQ(RunLate("SELECT worth FROM voucher").rows(), "1;2;3;");
    }
  }

  bool Redeem(uint64_t id) {
    const std::string query = Text("SELECT worth FROM voucher WHERE id = ", id);
    const std::string expected = Load(query);
    const std::array uses = {
        query + " FOR UPDATE",
        Text("UPDATE voucher SET pad = NULL WHERE id = ", id, " RETURNING worth"),
        Text("DELETE FROM voucher WHERE id = ", id, " RETURNING worth")};
    const Answer used = RunLate(uses[prng_.Below(uses.size())]);
    Answer last = used;
    if (last.ok()) last = RunLate("INSERT INTO redeemed VALUES(1)");
    if (last.ok()) last = RunLate("COMMIT");
    if (last.ok()) {
      EXPECT_EQ(used.rows(), expected) << "a commit has a wrong state";
    } else {
      EXPECT_EQ(last.error->sqlite_code, SQLITE_BUSY_SNAPSHOT) << last.message();
    }
    EXPECT_EQ(Load("PRAGMA integrity_check; SELECT * FROM redeemed"), last.ok() ? "ok;1;" : "ok;");
    return last.ok();
  }

  Prng prng_;
  const Isolation level_ = kLevels[prng_.Below(kLevels.size())];
  FaultyVolume volume_{512};
  compute::WriteLock write_lock_;
  SqlExecutor executor_{
      &volume_,
      &write_lock_,
      {.threads = 3,
       .default_timeout = absl::Minutes(5),
       .connection = {.transaction = {.spill_bytes = 2048, .max_unstaged_bytes = 2048}}}};
  SqlClient loader_{executor_}, late_{executor_};
  std::string script_;
};

TEST(StagingTest, ATransactionThatBeginsMeanwhileLocksOnlyTheNewRows) {
  uint64_t committed = 0;
  ForEachSeed([&](uint64_t seed) {
    LateTransaction run(seed);
    committed += run.Play() ? 1 : 0;
    return run.script();
  });
  std::cout << "committed after a beginning during a staging: " << committed << "\n";
  EXPECT_GE(committed, SeedCount() / 3);
}

}  // namespace
}  // namespace sextant::sql
