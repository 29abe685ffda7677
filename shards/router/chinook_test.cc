// Chinook is loaded through the router into four shards, and answers as one SQLite does.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <regex>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "sql/text/statement_text.h"
#include "tests/support/folders.h"
#include "tests/support/sql/test_shards.h"

namespace sextant::shard {
namespace {

std::string ChinookFile(const std::string& name) {
  const std::string command =
      Text("zstd -dcf ", testing::SourceFolder(), "/tests/integration/chinook/", name);
  FILE* const pipe = popen(command.c_str(), "r");
  std::string text;
  std::array<char, 4096> buffer{};
  while (const size_t count = std::fread(buffer.data(), 1, buffer.size(), pipe))
    text.append(buffer.data(), count);
  EXPECT_EQ(pclose(pipe), 0);
  return text;
}

std::vector<std::string> StatementsOf(std::string_view script) {
  std::vector<std::string> statements;
  for (sql::SkipToStatement(&script); !script.empty(); sql::SkipToStatement(&script)) {
    statements.emplace_back(sql::TakeStatement(&script));
  }
  return statements;
}

// To ten digits: the last of a sum depends on the order of the rows.
std::string Rounded(std::vector<sql::StatementResult> results,
                    const std::optional<sql::Error>& error) {
  for (size_t i = 0; !results.empty() && i < results[0].rows.size(); ++i) {
    for (sql::Value& value : results[0].rows[i]) {
      std::array<char, 32> digits{};
      if (!std::holds_alternative<double>(value)) continue;
      std::snprintf(digits.data(), digits.size(), "%.10g", std::get<double>(value));
      value = digits.data();
    }
  }
  return TextOf(results, error);
}

// SQLite leaves the order within group_concat open.
void SortLastColumn(std::vector<sql::StatementResult>* results) {
  for (sql::StatementResult& result : *results) {
    for (sql::Row& row : result.rows) {
      std::vector<std::string> items = absl::StrSplit(sql::ToText(row.back()), ',');
      std::ranges::sort(items);
      row.back() = absl::StrJoin(items, ",");
    }
  }
}

// `edit` changes the definition of a table.
void ExpectChinook(const std::string& keys,
                   const std::function<std::string(const std::string&)>& edit) {
  SqliteShard one;
  TestDatabase<> database(4);
  RoutedClient client(database.all());
  bool has_keys = false;
  for (const std::string& sql :
       StatementsOf(ChinookFile("chinook.sql.zst") + ChinookFile("setup.sql"))) {
    if (sql.starts_with("INSERT") && !std::exchange(has_keys, true)) {
      ASSERT_EQ(client.Ask(Text("PRAGMA shard_key('", keys, "')")), "");
    }
    ASSERT_EQ(TextOf(one.Run(sql)), "");
    ASSERT_EQ(client.Ask(sql.starts_with("CREATE TABLE") ? edit(sql) : sql), "")
        << sql.substr(0, 200);
  }
  for (size_t shard = 0; shard < 4; ++shard) {
    EXPECT_EQ(TextOf(database[shard].Run("SELECT count(*) BETWEEN 70 AND 140 FROM Invoice")), "1;");
  }
  const std::vector<std::string> queries = StatementsOf(ChinookFile("queries.sql"));
  ASSERT_EQ(queries.size(), 20u);
  for (const std::string& query : queries) {
    Reply wanted = one.Run(query);
    ASSERT_FALSE(wanted.error.has_value());
    client.shards().TakeCounts();
    sql::Response got = client.Execute(query);
    if (query.find("group_concat(DISTINCT") != std::string::npos) {
      SortLastColumn(&wanted.results);
      SortLastColumn(&got.results);
    }
    EXPECT_EQ(Rounded(got.results, got.error), Rounded(wanted.results, {})) << query;
    EXPECT_LT(client.shards().TakeCounts().calls, 500) << query;
  }
}

TEST(ShardedChinookTest, WithItsForeignKeys) {
  ExpectChinook(
      "Invoice.InvoiceId, InvoiceLine.InvoiceId, Playlist.PlaylistId, PlaylistTrack.PlaylistId",
      [](const std::string& sql) {
        return std::regex_replace(sql, std::regex(R"(KEY +\(\[InvoiceLineId\])"),
                                  "$& AUTOINCREMENT");
      });
}

TEST(ShardedChinookTest, WithEveryLargeTableShardedByItsId) {
  ExpectChinook(
      "Album.AlbumId, Artist.ArtistId, Customer.CustomerId, Employee.EmployeeId, "
      "Invoice.InvoiceId, "
      "InvoiceLine.InvoiceLineId, PlaylistTrack.TrackId, Track.TrackId",
      [](const std::string& sql) {
        return std::regex_replace(sql, std::regex(R"(,\s*FOREIGN KEY[^,]*UPDATE NO ACTION)"), "");
      });
}

}  // namespace
}  // namespace sextant::shard
