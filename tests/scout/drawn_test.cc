// Drawn statements give the same rows and errors with a scout as without one.
// SCOUT_FIRST_SEED and SCOUT_SEEDS choose the seeds. Each has a schema and 250 statements.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <iostream>

#include "sql/sqlite/page_one.h"
#include "tests/scout/cold_database.h"
#include "tests/scout/drawn_sql.h"

namespace sextant::sql {
namespace {

constexpr int kStatementsPerSeed = 250;

uint64_t SeedSetting(const char* name, uint64_t otherwise) {
  const char* const value = std::getenv(name);
  return value != nullptr ? std::stoull(value) : otherwise;
}

// New pages get numbers from here on.
void SkipPages(ColdVolume* volume, uint32_t first) {
  const compute::PageRef base = *volume->ReadPage(**volume->OpenView(volume->head()), kPageOne);
  std::string after = base->bytes;
  SetDatabasePages(after.data(), first);
  ASSERT_TRUE(volume->Append({{kPageOne, base, after}}).ok());
}

std::string OutcomeOf(const Answer& answer) {
  return Text(answer.rows(), " ", answer.message(), answer.in_transaction ? " open" : "");
}

struct Tally {
  uint64_t failed = 0, with_scout = 0,
           without_scout = 0;  // The last two count round trips of lone clients.
};

void CompareSeed(uint64_t seed, Tally* tally) {
  Prng random(seed);
  const uint32_t page_bytes = std::array{512, 1024, 4096, 4096, 65536}[random.Below(5)];
  const size_t cache_pages = std::array{8, 32, 128, 512}[random.Below(4)];
  DrawnSql draw(random.Next(), random.Between(200, 600), page_bytes);
  ColdDatabase scouted(page_bytes, cache_pages, true), plain(page_bytes, cache_pages, false);
  const bool has_high_pages = seed % 3 == 0;
  const std::string schema =
      Text("PRAGMA auto_vacuum = ", has_high_pages ? 0 : random.Below(3), ";", draw.Schema());
  const std::string rows = draw.Rows();
  for (ColdDatabase* db : {&scouted, &plain}) {
    db->Load(schema);
    if (has_high_pages) SkipPages(&db->volume, std::array{2, 5, 10, 13}[seed % 4] << 24);
    db->Load(rows);
    db->volume.EmptyCache();
  }
  // Its queries share the scouts, and change the cache during their runs.
  SqlClient other(scouted.executor);
  for (int i = 0; i < kStatementsPerSeed; ++i) {
    if (seed % 2 == 0 && i % 4 == 0) other.Start(draw.Query());
    const Request request{.statements = {draw.Any()}};
    const Answer answer = scouted.client.Run(request);
    ASSERT_EQ(OutcomeOf(answer), OutcomeOf(plain.client.Run(request))) << request.statements[0].sql;
    ASSERT_EQ(answer.message().find("syntax"), std::string::npos) << request.statements[0].sql;
    tally->failed += answer.ok() ? 0 : 1;
    if (!random.OneIn(3)) continue;
    const uint64_t counts = seed % 2;
    tally->with_scout += counts * scouted.volume.EmptyCache().round_trips;
    tally->without_scout += counts * plain.volume.EmptyCache().round_trips;
  }
  for (const char* table : {"t0", "t1", "log"}) {
    const std::string all = Text("SELECT * FROM ", table, "; PRAGMA integrity_check(", table, ")");
    ASSERT_TRUE(OutcomeOf(scouted.client.Script(all)) == OutcomeOf(plain.client.Script(all)))
        << table;
  }
}

TEST(DrawnStatements, GiveTheSameResultsWithAndWithoutAScout) {
  const uint64_t first = SeedSetting("SCOUT_FIRST_SEED", 1), seeds = SeedSetting("SCOUT_SEEDS", 12);
  Tally tally;
  for (uint64_t seed = first; seed < first + seeds && !HasFailure(); ++seed) {
    std::cerr << Text("SQLite ", sqlite3_libversion(), ": seed ", seed, ", ", seed - first + 1,
                      " of ", seeds, "\n");
    CompareSeed(seed, &tally);
  }
  std::cerr << Text(tally.with_scout, " round trips in place of ", tally.without_scout, "\n");
  EXPECT_LE(tally.with_scout, tally.without_scout * 9 / 10) << "the scout has hardly run";
  EXPECT_LT(tally.failed, seeds * kStatementsPerSeed / 3);
}

TEST(DrawnStatements, NineInTenWithALimitFetchAtMostAHundredUnusedPages) {
  std::vector<size_t> unused;
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    DrawnSql draw(seed, 10'000, 4096);
    ColdDatabase db(4096, 65536, true);
    db.Load(draw.Schema());
    db.Load(draw.Rows());
    for (int i = 0; i < 100; ++i)
      unused.push_back(db.RunCold({draw.QueryWithLimit()}).unused.size());
  }
  std::ranges::sort(unused);
  std::cerr << Text("unused pages: at most ", unused[unused.size() * 9 / 10],
                    " for nine in ten, and ", unused.back(), " for all\n");
  EXPECT_LE(unused[unused.size() * 9 / 10], 100U);
}

}  // namespace
}  // namespace sextant::sql
