// What it costs to derive row changes from redo, with the pages in memory. Items are commits.
#include <benchmark/benchmark.h>

#include "common/base/prng.h"
#include "common/base/text.h"
#include "tests/support/file_history.h"

namespace sextant::changes {
namespace {

constexpr uint32_t kPageBytes = 4096;
constexpr int kRows = 100'000;
constexpr int kCommits = 400;

// Each commit runs `statement` for one random row of a table with an index. The follower starts
// with its map made and its cache as the start leaves it.
void BM_DeriveCommits(benchmark::State& state, const char* key_type, const char* statement) {
  testing::FileHistory history(kPageBytes);
  const Lsn start =
      history
          .Run(Text("CREATE TABLE t(id ", key_type, " PRIMARY KEY, k INTEGER, v TEXT);",
                    "CREATE INDEX by_k ON t(k); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL ",
                    "SELECT i + 1 FROM n WHERE i < ", kRows,
                    ") INSERT INTO t SELECT i, random(), hex(randomblob(60)) FROM n"))
          .lsn;
  Prng prng(1);
  std::vector<testing::FileHistory::Commit> commits;
  commits.reserve(kCommits);
  for (int i = 0; i < kCommits; ++i) {
    commits.push_back(history.Run(Text(statement, " WHERE id = ", prng.Between(1, kRows))));
  }
  testing::CountingSink sink;
  std::unique_ptr<RedoFollower> follower;
  while (state.KeepRunningBatch(kCommits)) {
    state.PauseTiming();
    follower = *RedoFollower::Open(&history, start, {.page_bytes = kPageBytes});
    state.ResumeTiming();
    for (const auto& commit : commits) {
      SEXTANT_CHECK(follower->Apply(commit.lsn, commit.redo(), sink).ok());
    }
  }
  state.SetItemsProcessed(state.iterations());
  state.counters["rows"] = {static_cast<double>(sink.rows), benchmark::Counter::kAvgIterations};
}
// A fixed count, so that the history is made only once.
constexpr int kIterations = 50 * kCommits;
constexpr char kUpdate[] = "UPDATE t SET k = k / 2";
constexpr char kInsert[] = "INSERT INTO t SELECT NULL, random(), v FROM t";
constexpr char kDelete[] = "DELETE FROM t";
BENCHMARK_CAPTURE(BM_DeriveCommits, update, "INTEGER", kUpdate)->Iterations(kIterations);
BENCHMARK_CAPTURE(BM_DeriveCommits, insert, "INTEGER", kInsert)->Iterations(kIterations);
BENCHMARK_CAPTURE(BM_DeriveCommits, delete, "INTEGER", kDelete)->Iterations(kIterations);
BENCHMARK_CAPTURE(BM_DeriveCommits, delete_by_text, "TEXT", kDelete)->Iterations(kIterations);

}  // namespace
}  // namespace sextant::changes
