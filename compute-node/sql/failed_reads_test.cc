// SQLite and its virtual tables ignore or repeat some reads that fail. Each read of a workload
// fails in turn, and none may change what the transactions answer and store.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::sql {
namespace {

using Transaction = std::vector<std::string>;

struct Workload {
  std::string name;
  std::string schema;
  std::vector<Transaction> transactions;
  bool is_of_mysql = false;  // Each DELETE is translated then.
};

void PrintTo(const Workload& workload, std::ostream* out) { *out << workload.name; }

// Another connection runs this step of a transaction.
constexpr char kChangeElsewhere[] = "CREATE VIEW passing AS SELECT 1; DROP VIEW passing";

constexpr char kRows[] =
    "WITH c(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM c WHERE i < 120) "
    "INSERT INTO t SELECT i FROM c;";

// Triggers keep the virtual table in step with an ordinary one. `insert` adds the row `new`.
Workload OfVirtualTable(const std::string& module, const char* columns, const char* insert,
                        const char* query) {
  return {.name = module,
          .schema = Text(
              "CREATE VIRTUAL TABLE v USING ", module, "(", columns, ");",
              "CREATE TRIGGER i AFTER INSERT ON t BEGIN INSERT INTO v", insert, "; END;",
              "CREATE TRIGGER d AFTER DELETE ON t BEGIN DELETE FROM v WHERE rowid = old.id; END;",
              kRows),
          .transactions = {{"INSERT INTO t VALUES(1000)"},
                           {query},
                           {"DELETE FROM t WHERE id = 10"},
                           {"UPDATE v SET b = 999 WHERE rowid = 17"},
                           {"BEGIN CONCURRENT", "INSERT INTO other VALUES(2)", query,
                            "INSERT INTO t VALUES(1001)", "COMMIT"},
                           {"BEGIN EXCLUSIVE", "INSERT INTO other VALUES(3)", query,
                            "DELETE FROM t WHERE id = 3", "COMMIT"},
                           {"BEGIN EXCLUSIVE", "INSERT INTO t VALUES(1002)", "SAVEPOINT s",
                            "DELETE FROM t WHERE id = 4", "ROLLBACK TO s",
                            "INSERT INTO t VALUES(1003)", "RELEASE s", "COMMIT"},
                           {query}}};
}

// SQLite reads the statistics whenever it loads the schema.
Workload OfSchemaChanges(const char* name, bool is_of_mysql) {
  constexpr char kReadsNoPage[] = "SELECT key FROM json_each('[1]')";
  return {.name = name,
          .schema = Text(kRows, "ALTER DATABASE SET mysql_isolation = on; ANALYZE"),
          .transactions = {{"ALTER TABLE t ADD COLUMN a DEFAULT 1"},
                           {"ANALYZE t"},
                           {"PRAGMA integrity_check(1)"},
                           {"BEGIN EXCLUSIVE", "PRAGMA quick_check(1)", "COMMIT"},
                           {"BEGIN EXCLUSIVE", "DELETE FROM t WHERE id = 1",
                            "ALTER TABLE t ADD COLUMN b DEFAULT 2", "DELETE FROM t WHERE id = 2",
                            "COMMIT"},
                           {"BEGIN EXCLUSIVE", "CREATE TABLE x(a)", "SAVEPOINT s", "DROP TABLE t",
                            "ROLLBACK TO s", "DELETE FROM t WHERE id = 3", "COMMIT"},
                           {"BEGIN EXCLUSIVE", "DELETE FROM t WHERE id = 4", kReadsNoPage,
                            "SAVEPOINT s", "DROP TABLE t", "ROLLBACK TO s", kReadsNoPage, "COMMIT"},
                           {"BEGIN CONCURRENT", "UPDATE t SET a = a + 1 WHERE id = 5",
                            "UPDATE t SET a = a + 1 WHERE id = 6", kChangeElsewhere, "COMMIT"}},
          .is_of_mysql = is_of_mysql};
}

std::vector<Workload> Workloads() {
  constexpr char kWords[] = "(rowid, a, b) VALUES(new.id, 'word' || (new.id % 40), 'other words')";
  return {OfVirtualTable("fts3", "a, b", kWords, "SELECT rowid FROM v WHERE v MATCH 'word3'"),
          OfVirtualTable("fts4", "a, b", kWords,
                         "SELECT hex(matchinfo(v, 'nal')) FROM v WHERE v MATCH 'word3'"),
          OfVirtualTable("fts5", "a, b", kWords,
                         "SELECT rowid, rank FROM v('word3') ORDER BY rank, rowid"),
          OfVirtualTable("rtree", "id, a, b", " VALUES(new.id, new.id, new.id + 5)",
                         "SELECT id FROM v WHERE a > 50 ORDER BY id"),
          OfSchemaChanges("schema", /*is_of_mysql=*/false),
          OfSchemaChanges("mysql", /*is_of_mysql=*/true)};
}

enum class Fault { kMiss, kError };

// One read finds that its page is not in memory, or fails with an error.
class FaultyVolume final : public MemoryVolume {
 public:
  FaultyVolume(Fault fault, int64_t after_reads) : fault_(fault), reads_left_(after_reads) {}

  // Reads count only while it is armed.
  void Arm(bool is_armed) { is_armed_ = is_armed; }
  bool has_met_fault() const { return reads_left_ < 0; }

  absl::StatusOr<compute::PageRef> ReadPage(const compute::ReadView& view, PageNo page) override {
    const bool may_fail = fault_ == Fault::kError || view.patience() == absl::ZeroDuration();
    if (!is_armed_ || !may_fail || reads_left_-- != 0) return MemoryVolume::ReadPage(view, page);
    return fault_ == Fault::kMiss ? absl::DeadlineExceededError("not in memory")
                                  : absl::UnavailableError("no segment answers");
  }

 private:
  const Fault fault_;
  std::atomic<int64_t> reads_left_;
  std::atomic<bool> is_armed_ = false;
};

// One run of a workload, on a database of its own.
class FaultyRun {
 public:
  FaultyRun(const Workload& workload, Fault fault, int64_t after_reads)
      : workload_(workload), volume_(fault, after_reads) {}

  // Returns the rows of the answers, and then of all stored tables.
  std::string Run() {
    // The view moves the schema out of page one, which is never read twice.
    Elsewhere(Text("CREATE VIEW padding AS SELECT '", std::string(3900, 'x'), "'"));
    Elsewhere(
        Text("CREATE TABLE t(id INTEGER PRIMARY KEY); CREATE TABLE other(a);", workload_.schema));
    EXPECT_EQ(client_.Run("SELECT count(*) FROM t").rows(), "120;");
    std::string all;
    for (const Transaction& transaction : workload_.transactions) {
      // A commit of another connection empties SQLite's own cache, which would hide reads.
      Elsewhere("INSERT INTO other VALUES(1)");
      std::optional<std::string> rows = Try(transaction);
      if (!rows.has_value()) {
        // The schema gets the version that a rolled back change had given it.
        Elsewhere("CREATE VIEW after_failure AS SELECT 1");
        rows = Try(transaction);
      }
      all += rows.value_or("failed twice");
    }
    return all + Elsewhere(Elsewhere(
                     "SELECT group_concat('SELECT * FROM ' || name, ';') FROM sqlite_schema "
                     "WHERE type = 'table' AND rootpage > 0"));
  }
  bool has_met_fault() const { return volume_.has_met_fault(); }

 private:
  std::string Elsewhere(const std::string& script) {
    const Answer answer = other_.Script(script);
    EXPECT_EQ(answer.message(), "") << script;
    return answer.rows();
  }

  // Returns the rows of all statements, or nullopt if the fault has failed one.
  std::optional<std::string> Try(const Transaction& transaction) {
    std::string rows;
    for (const std::string& sql : transaction) {
      if (sql == kChangeElsewhere) {
        Elsewhere(sql);
        continue;
      }
      Request request = MakeRequest({sql});
      if (workload_.is_of_mysql) {
        request.statements[0].mysql = {.isolation = Isolation::kReadCommitted,
                                       .source = sql.starts_with("DELETE") ? sql : ""};
      }
      volume_.Arm(true);
      const Answer answer = client_.Run(request);
      volume_.Arm(false);
      if (!answer.ok()) {
        EXPECT_THAT(answer.message(), ::testing::StartsWith("no segment answers")) << sql;
        const bool is_inside = sql != transaction.front() && sql != transaction.back();
        EXPECT_TRUE(!is_inside || answer.in_transaction || answer.is_rolled_back) << sql;
        client_.Run("ROLLBACK");
        return std::nullopt;
      }
      EXPECT_EQ(answer.in_transaction, sql != transaction.back()) << sql;
      rows += answer.rows();
    }
    return rows;
  }

  const Workload& workload_;
  FaultyVolume volume_;
  compute::WriteLock write_lock_;
  SqlExecutor elsewhere_{&volume_, &write_lock_, {.threads = 1}};
  SqlExecutor executor_{&volume_, &write_lock_, {.threads = 1}};
  SqlClient other_{elsewhere_}, client_{executor_};
};

class FailedReadTest : public ::testing::TestWithParam<Workload> {
 protected:
  static void CheckEachRead(Fault fault) {
    const std::string expected = FaultyRun(GetParam(), fault, INT64_MAX).Run();
    int64_t read = 0;
    for (bool has_met_fault = true; has_met_fault && !HasFailure(); ++read) {
      SCOPED_TRACE(Text("the fault is at read ", read));
      FaultyRun run(GetParam(), fault, read);
      EXPECT_TRUE(run.Run() == expected);
      has_met_fault = run.has_met_fault();
    }
    EXPECT_TRUE(HasFailure() || read > 10) << "SQLite's cache has hidden the reads";
  }
};

TEST_P(FailedReadTest, APageMissChangesNothing) { CheckEachRead(Fault::kMiss); }

TEST_P(FailedReadTest, AnErrorFailsAWholeTransactionOrNothing) { CheckEachRead(Fault::kError); }

INSTANTIATE_TEST_SUITE_P(Workloads, FailedReadTest, ::testing::ValuesIn(Workloads()),
                         ::testing::PrintToStringParamName());

class LossyVolume final : public MemoryVolume {
 public:
  absl::StatusOr<compute::PageRef> ReadPage(const compute::ReadView& view, PageNo page) override {
    if (page.value() == lost_page) return absl::DataLossError("every copy is damaged");
    return MemoryVolume::ReadPage(view, page);
  }

  std::atomic<uint64_t> lost_page = UINT64_MAX;
};

TEST(LostPageTest, TablesStayReadableWithoutTheirStatistics) {
  LossyVolume volume;
  compute::WriteLock write_lock;
  SqlExecutor before(&volume, &write_lock, {.threads = 1});
  const Answer root = SqlClient(before).Script(
      Text("CREATE TABLE t(id INTEGER PRIMARY KEY);", kRows,
           "ANALYZE; SELECT rootpage - 1 FROM sqlite_schema WHERE name = 'sqlite_stat1'"));
  volume.lost_page = std::stoull(root.rows());
  SqlExecutor after(&volume, &write_lock, {.threads = 1});
  SqlClient client(after);
  EXPECT_EQ(client.Run("SELECT count(*) FROM t").rows(), "120;");
  EXPECT_EQ(client.Run("SELECT * FROM sqlite_stat1").message(), "every copy is damaged");
}

}  // namespace
}  // namespace sextant::sql
