// Seeded random statements run on one SQLite and on four shards. Rows, counts, failures and all
// tables must agree, unless the router refuses a write and changes nothing.
//
// SEXTANT_ROUTER_SEEDS=FIRST,COUNT runs other seeds.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <map>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "sql/collation/unicode_text.h"
#include "sql/schema/sql_reader.h"
#include "sql/shard/slot.h"
#include "tests/support/sql/random_shard_statements.h"
#include "tests/support/sql/test_shards.h"

namespace sextant::shard {
namespace {

constexpr size_t kShards = 4;
constexpr int kStatementsPerSeed = 250;

std::vector<std::string> Lines(const std::vector<sql::Row>& rows, bool is_ordered, bool is_loose,
                               bool is_unicode = false) {
  std::vector<std::string> lines;
  for (const sql::Row& row : rows) {
    std::string& line = lines.emplace_back();
    for (const sql::Value& value : row) {
      const auto* const text = std::get_if<std::string>(&value);
      if (!is_loose) {
        line += Text(value.index(), ":", sql::ToText(value), "|");
      } else if (text != nullptr) {
        const std::string folded =
            is_unicode ? sql::FoldedText(*text, sql::Collation::kUca400) : schema::Lower(*text);
        line += Text("'", folded.substr(0, folded.find_last_not_of(' ') + 1), "|");
      } else {
        line += sql::ToText(AsNumber(value)) + "|";
      }
    }
  }
  if (!is_ordered) std::ranges::sort(lines);
  return lines;
}

class Comparison {
 public:
  // The shards are made as a split makes them. Without `is_swept`, each still has all rows.
  // `is_unicode`: the keys that are texts have a Unicode collation.
  Comparison(uint64_t seed, bool is_swept, bool is_unicode = false)
      : random_(seed, is_unicode), chance_(~seed), is_unicode_(is_unicode) {
    for (std::string sql : kRandomSchema) {
      constexpr char kKey[] = "k TEXT COLLATE sextant_uca_400";
      if (is_unicode)
        absl::StrReplaceAll({{"k TEXT COLLATE NOCASE", kKey}, {"k TEXT", kKey}}, &sql);
      EXPECT_EQ(TextOf(one_.Run(sql)), "");
    }
    one_.Run("PRAGMA foreign_keys = ON");
    for (int round = 0; round < 20; ++round) {
      for (const char* table : {"a", "r", "b", "c", "d"})
        one_.Run({.statements = {random_.Filling(table)}});
    }
    map_.keys = {{"a", "k"}, {"b", "k"}, {"c", "k"}, {"d", "k"}};
    for (size_t shard = 0; shard < kShards; ++shard) {
      database_[shard].CopyFrom(one_);
      map_.shards[shard].is_swept = is_swept;
      for (const auto& [table, key] : map_.keys) {
        if (is_swept)
          database_[shard].Run(Text("DELETE FROM ", table, " WHERE NOT ", Owns(table, shard)));
      }
    }
    database_.Store(map_);
    EXPECT_EQ(client_.Script("PRAGMA foreign_keys = ON; PRAGMA shard_check"), "ok;");
  }

  void Step(std::map<std::string, int>* tally) {
    const uint64_t kind = chance_.Below(100);
    const bool reads = kind < 62;
    const sql::Statement statement = reads       ? random_.Read()
                                     : kind < 92 ? random_.Write()
                                                 : random_.Control();
    SCOPED_TRACE(Text(statement.sql, "  -- ", TextOf({{.rows = {statement.parameters}}}, {})));
    const sql::Response explained =
        client_.Execute("EXPLAIN SHARDS " + statement.sql, statement.parameters);
    const sql::Response got = client_.Execute({.statements = {statement}});
    const bool is_refused =
        got.error.has_value() && (got.error->code == absl::StatusCode::kUnimplemented ||
                                  got.error->code == absl::StatusCode::kUnavailable);
    if (is_refused) {
      EXPECT_FALSE(reads) << got.error->message;
      ++(*tally)["write refused"];
    } else {
      ExpectSameAnswer(one_.Run({.statements = {statement}}), got);
      if (!got.error.has_value() && !explained.error.has_value()) {
        ++(*tally)[Text(reads ? "read " : "write ", sql::ToText(explained.results[0].rows[0][0]))];
      }
    }
    EXPECT_EQ(got.in_transaction, one_.in_transaction());
    if (!reads) ExpectSameTables();
  }

 private:
  std::string Owns(const std::string& table, size_t shard) const {
    const bool folds = is_unicode_ && (table == "c" || table == "d");
    return OwnsSql("k", map_.shards[shard].slots,
                   folds ? sql::Collation::kUca400 : sql::Collation::kBinary);
  }

  // Of several rows that fail, SQLite may report any.
  void ExpectSameAnswer(const Reply& wanted, const sql::Response& got) {
    ASSERT_EQ(got.error.has_value(), wanted.error.has_value())
        << TextOf(got) << " instead of " << TextOf(wanted);
    if (wanted.error.has_value()) return;
    const auto lines = [&](const sql::StatementResult& result) {
      return Lines(result.rows, random_.is_ordered(), random_.is_loose(), is_unicode_);
    };
    EXPECT_EQ(lines(got.results[0]), lines(wanted.results[0]));
    EXPECT_EQ(got.results[0].changes, wanted.results[0].changes);
    ASSERT_EQ(got.results[0].columns.size(), wanted.results[0].columns.size());
    for (size_t i = 0; i < got.results[0].columns.size(); ++i) {
      EXPECT_EQ(got.results[0].columns[i].name, wanted.results[0].columns[i].name);
    }
  }

  void ExpectSameTables() {
    const auto rows_of = [](TestShard& shard, const std::string& rest) {
      return Lines(shard.Run("SELECT * FROM " + rest).results[0].rows, false, false);
    };
    for (const auto& [table, key] : map_.keys) {
      std::vector<std::string> all;
      for (size_t shard = 0; shard < kShards; ++shard) {
        const std::string where = map_.is_swept() ? "" : " WHERE " + Owns(table, shard);
        std::ranges::copy(rows_of(database_[shard], table + where), std::back_inserter(all));
      }
      std::ranges::sort(all);
      EXPECT_EQ(all, rows_of(one_, table)) << table;
    }
    for (size_t shard = 0; shard < kShards; ++shard)
      EXPECT_EQ(rows_of(database_[shard], "r"), rows_of(one_, "r"));
  }

  RandomStatements random_;
  Prng chance_;
  const bool is_unicode_;
  SqliteShard one_;
  ShardMap map_ = EvenMap(std::vector<VolumeId>(kShards));
  TestDatabase<> database_{kShards};
  RoutedClient client_{database_.all()};
};

TEST(DifferentialTest, FourShardsAnswerAsOneSqlite) {
  unsigned first = 1;
  unsigned count = 16;
  if (const char* seeds = std::getenv("SEXTANT_ROUTER_SEEDS")) {
    ASSERT_EQ(std::sscanf(seeds, "%u,%u", &first, &count), 2);
  }
  std::map<std::string, int> tally;
  const auto failures = [] {
    return ::testing::UnitTest::GetInstance()->current_test_info()->result()->total_part_count();
  };
  for (unsigned seed = first; seed < first + count; ++seed) {
    SCOPED_TRACE(Text("seed ", seed));
    const int before = failures();
    Comparison comparison(seed, /*is_swept=*/seed % 4 != 0);
    for (int i = 0; i < kStatementsPerSeed && failures() == before; ++i) comparison.Step(&tally);
  }
  std::printf("%s\n", absl::StrJoin(tally, ", ", absl::PairFormatter(": ")).c_str());
  for (const char* route :
       {"read one key", "read any shard", "read aggregate", "read gather", "write one key",
        "write each shard", "write by row", "write every copy"}) {
    EXPECT_GE(tally[route], static_cast<int>(count)) << route;
  }
  EXPECT_LT(tally["write refused"], static_cast<int>(count) * kStatementsPerSeed / 10);
}

TEST(DifferentialTest, KeysWithAUnicodeCollationAnswerAsInOneSqlite) {
  std::map<std::string, int> tally;
  for (unsigned seed = 1; seed <= 4; ++seed) {
    SCOPED_TRACE(Text("seed ", seed));
    Comparison comparison(seed, /*is_swept=*/seed % 4 != 0, /*is_unicode=*/true);
    for (int i = 0; i < kStatementsPerSeed && !HasFailure(); ++i) comparison.Step(&tally);
  }
  EXPECT_GE(tally["read one key"], 4);
}

}  // namespace
}  // namespace sextant::shard
