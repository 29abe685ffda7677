// Seeded transactions run on a volume that stages all but the smallest, and on a plain SQLite.
// A plain SQLite also opens every commit of the volume, which must have the old rows or the new.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <iostream>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "compute-node/sql/space/free_pages.h"
#include "sql/sqlite/sqlite_query.h"
#include "sql/sqlite/temp_file.h"
#include "tests/staging/faulty_volume.h"
#include "tests/staging/seeds.h"
#include "tests/staging/transaction_draw.h"
#include "tests/support/sql/query.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/status_matchers.h"

namespace sextant::sql {
namespace {

constexpr int kTransactionsOfASeed = 6;
// The tests of the mutants look for this text.
constexpr char kWrongCommit[] = "a commit has a wrong state";

// How often each situation has occurred.
using Coverage = std::map<std::string, uint64_t>;

SqliteDatabase OpenPlain() {
  SqliteDatabase db;
  SEXTANT_CHECK(OpenSqlite(":memory:", SQLITE_OPEN_READWRITE, &db) == SQLITE_OK);
  return db;
}

// The layout of FTS5's own tables depends on when it flushes, so `terms` reads them instead.
std::string StateQueries(sqlite3* db) {
  return "PRAGMA integrity_check; SELECT name, sql FROM sqlite_schema ORDER BY name;" +
         Query(db,
               "SELECT 'SELECT * FROM ' || name || ';' || iif(name = 'f', "
               "'SELECT rowid FROM f(''all'');', '') FROM sqlite_schema "
               "WHERE type = 'table' AND name NOT GLOB 'f_*' ORDER BY name");
}

std::string StateOf(sqlite3* db) { return Query(db, StateQueries(db)); }

std::string StateOfFile(std::string file) {
  const SqliteDatabase db = OpenPlain();
  const auto size = static_cast<sqlite3_int64>(file.size());
  SEXTANT_CHECK(sqlite3_deserialize(db.get(), "main", reinterpret_cast<unsigned char*>(file.data()),
                                    size, size, SQLITE_DESERIALIZE_READONLY) == SQLITE_OK);
  return StateOf(db.get());
}

std::string FirstDifference(const std::string& found, const std::string& expected) {
  const size_t at = std::ranges::mismatch(found, expected).in1 - found.begin();
  return Text("at byte ", at, " it has\n", found.substr(at, 200), "\ninstead of\n",
              expected.substr(at, 200));
}

SqlOptions DrawOptions(uint32_t page_bytes, bool stages_all, Prng* prng) {
  SqlOptions options{
      .threads = 2, .default_timeout = absl::Minutes(5), .idle_write_limit = absl::Minutes(5)};
  TransactionLimits& limits = options.connection.transaction;
  limits.spill_bytes = page_bytes * prng->Between(4, 20);
  if (stages_all) limits.max_unstaged_bytes = limits.spill_bytes;
  return options;
}

class SeededRun {
 public:
  // Without `stages_all`, a large transaction is staged only where that is cheaper.
  SeededRun(uint64_t seed, bool stages_all, Coverage* coverage)
      : prng_(seed), stages_all_(stages_all), coverage_(*coverage) {}

  void Play() {
    if (auto_vacuum_ != 0) {
      ASSERT_NO_FATAL_FAILURE(RunWithoutChange(Text("PRAGMA auto_vacuum = ", auto_vacuum_)));
    }
    ASSERT_NO_FATAL_FAILURE(Run(DrawFirstTransaction(page_bytes_, &prng_), /*has_fault=*/false));
    const uint64_t threshold = executor_.options().connection.transaction.spill_bytes;
    ASSERT_TRUE(!stages_all_ || commits_.size() > 1 ||
                volume_.FileAt(volume_.head()).size() < 2 * threshold)
        << "a transaction far above the threshold was not staged";
    for (int i = 0; i < kTransactionsOfASeed; ++i) {
      const DrawnTransaction transaction = DrawTransaction(page_bytes_, &prng_);
      ASSERT_NO_FATAL_FAILURE(Run(transaction, /*has_fault=*/prng_.OneIn(3)));
      if (commits_.size() > 1) ++coverage_[Text("staged with auto_vacuum ", auto_vacuum_)];
      // A read could refresh a stale cache, so some writes follow without one.
      if (prng_.OneIn(2)) {
        ASSERT_NO_FATAL_FAILURE(CheckSession());
      }
      ASSERT_NO_FATAL_FAILURE(Maintain());
    }
    CheckSession();
  }

  // All that the session has run.
  const std::string& script() const { return script_; }

 private:
  Answer Send(const std::string& sql) {
    script_ += Text(sql.substr(0, 400), ";\n");
    return client_.Run(sql);
  }

  // Returns the name of the fault, which is also the message of its error.
  std::string ArmFault(size_t after) {
    constexpr std::array kNames = {"killed", "fenced", "refused", "unreadable"};
    const std::string name = kNames[prng_.Below(kNames.size())];
    script_ += Text("-- ", name, " after ", after, " commits\n");
    volume_.StartFaultAfter(after, [this, name] {
      if (name == "killed") client_.session().Interrupt(absl::CancelledError(name));
      if (name == "fenced") volume_.FailAppends(absl::FailedPreconditionError(name));
      if (name == "refused") volume_.FailChecks(absl::OutOfRangeError(name));
      if (name == "unreadable") volume_.FailReads(absl::DataLossError(name));
    });
    return name;
  }

  void CompareWithPlain(const std::string& sql, const Answer& answer) {
    const std::string error = Query(plain_.get(), sql);
    ASSERT_EQ(answer.ok(), error.empty()) << answer.message() << error;
    if (answer.ok()) return;
    ASSERT_THAT(answer.message(), ::testing::HasSubstr(error.substr(error.find(": ") + 2)));
    ++coverage_["failed statements"];
  }

  void Run(const DrawnTransaction& transaction, bool has_fault) {
    std::string last = transaction.statements.back();
    if (!transaction.begin.empty()) {
      ASSERT_NO_FATAL_FAILURE(CompareWithPlain("BEGIN", Send(transaction.begin)));
      for (const std::string& sql : transaction.statements) {
        ASSERT_NO_FATAL_FAILURE(CompareWithPlain(sql, Send(sql)));
      }
      last = transaction.rolls_back ? "ROLLBACK" : "COMMIT";
    }
    const size_t fault_after = prng_.Between(1, 4);
    const std::string fault = has_fault ? ArmFault(fault_after) : "";
    Answer answer = Send(last);
    volume_.EndFault();
    client_.session().Interrupt(absl::OkStatus());
    commits_ = volume_.TakeCommits();
    if (transaction.rolls_back) {
      ASSERT_TRUE(commits_.empty()) << "a rollback has written to the volume";
      ++coverage_["rollbacks"];
    }
    const bool has_failed = has_fault && commits_.size() >= fault_after && !answer.ok();
    if (has_failed) {
      ASSERT_THAT(answer.message(), ::testing::HasSubstr(fault));
      if (answer.is_rolled_back) {
        ASSERT_EQ(Send("ROLLBACK").message(), "");
      }
      // The fault may have begun after the last commit. The client must then not rely on a failure.
      if (answer.error->outcome != Outcome::kNotCommitted &&
          StateOfFile(volume_.FileAt(volume_.head())) != state_) {
        answer.error.reset();
      }
    }
    if (has_failed && !answer.ok()) {
      if (!transaction.begin.empty()) {
        ASSERT_EQ(Query(plain_.get(), "ROLLBACK"), "");
      }
      ++coverage_[fault];
    } else {
      ASSERT_NO_FATAL_FAILURE(CompareWithPlain(last, answer));
    }
    CheckCommits(StateOf(plain_.get()));
  }

  // Only the last commit may change the state.
  void CheckCommits(const std::string& next) {
    ASSERT_TRUE(next.starts_with("ok\n") && next.find("error ") == std::string::npos) << next;
    ASSERT_TRUE(!commits_.empty() || next == state_) << "a change was not committed";
    for (size_t i = 0; i < commits_.size(); ++i) {
      const std::string& expected = commits_[i] == commits_.back() ? next : state_;
      const std::string found = StateOfFile(volume_.FileAt(commits_[i]));
      ASSERT_TRUE(found == expected) << kWrongCommit << " (" << i + 1 << " of " << commits_.size()
                                     << "): " << FirstDifference(found, expected);
    }
    coverage_["commits"] += commits_.size();
    state_ = next;
  }

  // Pages have moved under the session's cache, or its commit has failed.
  void CheckSession() {
    const Answer answer = client_.Script(StateQueries(plain_.get()));
    ASSERT_EQ(answer.message(), "");
    std::string expected = state_;
    std::ranges::replace(expected, '\n', ';');
    std::string found = answer.rows();
    std::ranges::replace(found, '\n', ';');
    ASSERT_TRUE(found == expected) << "the session's state: " << FirstDifference(found, expected);
  }

  void RunWithoutChange(const std::string& sql) {
    ASSERT_EQ(Send(sql).message(), "");
    commits_ = volume_.TakeCommits();
    CheckCommits(state_);
  }

  // These rely on the free list and the pointer map that staging has left.
  void Maintain() {
    if (prng_.OneIn(40)) return RunWithoutChange("VACUUM");
    if (auto_vacuum_ == 2 && prng_.OneIn(4)) return RunWithoutChange("PRAGMA incremental_vacuum");
    if (!prng_.OneIn(10)) return;
    script_ += "-- the free pages are erased\n";
    FreePages pages(&volume_, [this](Lsn after) { return volume_.PagesChangedAfter(after); });
    const FreePages::Policy policy{.settled = volume_.head(), .min_bytes = 1};
    for (;;) {
      const absl::StatusOr<FreePages::Found> found = pages.Find(policy);
      ASSERT_OK(found);
      if (*found == FreePages::Found::kNothing) break;
      if (*found == FreePages::Found::kPages) {
        ASSERT_OK(pages.Erase());
      }
    }
    commits_ = volume_.TakeCommits();
    CheckCommits(state_);
  }

  Prng prng_;
  const bool stages_all_;
  Coverage& coverage_;
  // Small pages give deep trees, and several pages of the pointer map, with few rows.
  const uint32_t page_bytes_ = prng_.OneIn(4) ? 1024U << prng_.Below(3) : 512;
  const uint64_t auto_vacuum_ = prng_.Below(3);
  FaultyVolume volume_{page_bytes_};
  compute::WriteLock write_lock_;
  SqlExecutor executor_{&volume_, &write_lock_, DrawOptions(page_bytes_, stages_all_, &prng_)};
  SqlClient client_{executor_};
  // The executor configures SQLite, which is possible only before its first use.
  const SqliteDatabase plain_ = OpenPlain();
  std::string state_ = StateOf(plain_.get());
  std::vector<Lsn> commits_;  // of the last transaction
  std::string script_;
};

void PlaySeeds(bool stages_all, Coverage* coverage) {
  ForEachSeed([&](uint64_t seed) {
    SeededRun run(seed, stages_all, coverage);
    run.Play();
    return run.script();
  });
}

TEST(StagingTest, ASpilledTransactionThatIsNotStagedCommitsTheSameRows) {
  Coverage coverage;
  PlaySeeds(/*stages_all=*/false, &coverage);
}

TEST(StagingTest, EveryCommitHasTheOldRowsOrTheNew) {
  const uint64_t seeds = SeedCount();
  Coverage coverage;
  ASSERT_NO_FATAL_FAILURE(PlaySeeds(/*stages_all=*/true, &coverage));
  EXPECT_TRUE(Eventually([] { return TempBudget().used() == 0; }));
  std::cout << absl::StrJoin(coverage, "\n", absl::PairFormatter(": ")) << "\n";
  if (seeds < kDefaultSeeds) return;
  for (int mode = 0; mode < 3; ++mode) {
    EXPECT_GT(coverage[Text("staged with auto_vacuum ", mode)], seeds / 4) << mode;
  }
  for (const char* situation :
       {"killed", "fenced", "refused", "unreadable", "rollbacks", "failed statements"}) {
    EXPECT_GT(coverage[situation], 0U) << situation;
  }
}

}  // namespace
}  // namespace sextant::sql
