// SQLite and its virtual tables ignore or repeat some reads that fail. Each read of a workload
// fails in turn, and none may change what the transactions answer and store.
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
  bool is_translated = false;  // Each DELETE comes from a MySQL client.
};

void PrintTo(const Workload& workload, std::ostream* out) { *out << workload.name; }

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
                           {query}}};
}

// SQLite reads the statistics whenever it loads the schema.
Workload OfSchemaChanges(const char* name, bool is_translated) {
  return {.name = name,
          .schema = Text(kRows, "ANALYZE"),
          .transactions = {{"ALTER TABLE t ADD COLUMN a DEFAULT 1"},
                           {"ANALYZE t"},
                           {"BEGIN", "DELETE FROM t WHERE id = 1",
                            "ALTER TABLE t ADD COLUMN b DEFAULT 2", "DELETE FROM t WHERE id = 2",
                            "COMMIT"},
                           {"BEGIN", "DELETE FROM t WHERE id = 3", "SAVEPOINT s", "DROP TABLE t",
                            "ROLLBACK TO s", "DELETE FROM t WHERE id = 4", "COMMIT"}},
          .is_translated = is_translated};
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
          OfSchemaChanges("schema", /*is_translated=*/false),
          OfSchemaChanges("mysql", /*is_translated=*/true)};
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

std::string StoredRows(SqlClient& client) {
  const Answer queries = client.Run(
      "SELECT group_concat('SELECT * FROM ' || name, ';') FROM sqlite_schema "
      "WHERE type = 'table' AND rootpage > 0");
  const Answer rows = client.Script(queries.rows());
  EXPECT_TRUE(queries.ok() && rows.ok()) << queries.message() << rows.message();
  return rows.rows();
}

// Returns the rows of all statements, or nullopt if the fault has failed one.
std::optional<std::string> RunOnce(SqlClient& client, const Transaction& transaction,
                                   bool is_translated) {
  std::string rows;
  for (const std::string& sql : transaction) {
    Request request = MakeRequest({sql});
    if (is_translated && sql.starts_with("DELETE")) request.statements[0].mysql = {.source = sql};
    const Answer answer = client.Run(request);
    if (!answer.ok()) {
      EXPECT_EQ(answer.message(), "no segment answers") << sql;
      client.Run("ROLLBACK");
      return std::nullopt;
    }
    EXPECT_EQ(answer.in_transaction, sql != transaction.back()) << sql;
    rows += answer.rows();
  }
  return rows;
}

struct Result {
  bool has_met_fault = false;
  std::string rows;  // Those of the answers, and then of all stored tables.
};

Result RunWithFault(const Workload& workload, Fault fault, int64_t after_reads) {
  FaultyVolume volume(fault, after_reads);
  compute::WriteLock write_lock;
  SqlExecutor elsewhere(&volume, &write_lock, {.threads = 1});
  SqlExecutor executor(&volume, &write_lock, {.threads = 1});
  SqlClient other(elsewhere), client(executor);
  const std::string schema =
      Text("CREATE TABLE t(id INTEGER PRIMARY KEY); CREATE TABLE other(a);", workload.schema);
  EXPECT_EQ(other.Script(schema).message(), "");
  EXPECT_EQ(client.Run("SELECT count(*) FROM t").rows(), "120;");
  Result result;
  for (const Transaction& transaction : workload.transactions) {
    // A commit of another connection empties SQLite's own cache, which would hide reads.
    EXPECT_EQ(other.Run("INSERT INTO other VALUES(1)").message(), "");
    volume.Arm(true);
    std::optional<std::string> rows = RunOnce(client, transaction, workload.is_translated);
    if (!rows.has_value()) rows = RunOnce(client, transaction, workload.is_translated);
    volume.Arm(false);
    result.rows += rows.value_or("failed twice");
  }
  result.has_met_fault = volume.has_met_fault();
  result.rows += StoredRows(other);
  return result;
}

class FailedReadTest : public ::testing::TestWithParam<Workload> {
 protected:
  static void CheckEachRead(Fault fault) {
    const std::string expected = RunWithFault(GetParam(), fault, INT64_MAX).rows;
    int64_t read = 0;
    for (bool has_met_fault = true; has_met_fault && !HasFailure(); ++read) {
      SCOPED_TRACE(Text("the fault is at read ", read));
      const Result result = RunWithFault(GetParam(), fault, read);
      EXPECT_TRUE(result.rows == expected);
      has_met_fault = result.has_met_fault;
    }
    EXPECT_TRUE(HasFailure() || read > 10) << "SQLite's cache has hidden the reads";
  }
};

TEST_P(FailedReadTest, APageMissChangesNothing) { CheckEachRead(Fault::kMiss); }

TEST_P(FailedReadTest, AnErrorFailsAWholeTransactionOrNothing) { CheckEachRead(Fault::kError); }

INSTANTIATE_TEST_SUITE_P(Workloads, FailedReadTest, ::testing::ValuesIn(Workloads()),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace sextant::sql
