// Fuzzes the translation of queries and writes, and MySQL's functions. What is translated is run:
// SQLite must read it as one statement with the parameters that the translator counted.
#include <span>
#include <string>
#include <string_view>

#include "tests/fuzz/fuzz_target.h"
#include "tests/support/sql/translated_database.h"

namespace sextant::fuzz {
namespace {

// A byte above 127 stands for one of these, so that mutations reach beyond the lexer.
constexpr std::string_view kPhrases[] = {"SELECT",
                                         "FROM t",
                                         "WHERE",
                                         "NOT",
                                         "NULL",
                                         "DEFAULT",
                                         "?",
                                         "@a",
                                         "price",
                                         "day",
                                         "doc",
                                         "name",
                                         "n",
                                         "+ 1",
                                         "/ 0",
                                         "* 1e308",
                                         "- 9223372036854775807",
                                         "% 0.5",
                                         "DIV 3",
                                         "|| ''",
                                         "= 0x41",
                                         "IN (?, 1)",
                                         "LIKE BINARY 'a'",
                                         "-> '$'",
                                         "+ INTERVAL 9999999 DAY",
                                         "COLLATE utf8mb4_bin",
                                         "IS NULL",
                                         ", ''",
                                         ", -1",
                                         ", 1e19",
                                         ", X'ff'",
                                         ", '9999-12-31 23:59:59.9999999'",
                                         ", '-838:59:59'",
                                         "(SELECT 1)",
                                         "OVER ()",
                                         "UNION SELECT 1",
                                         "ORDER BY 1",
                                         "LIMIT ?, ?",
                                         "AS x",
                                         "JOIN t u",
                                         "DISTINCT",
                                         "RETURNING *"};

std::string Expand(const uint8_t* data, size_t size) {
  std::string text;
  for (const uint8_t byte : std::span(data, size)) {
    text += byte < 0x80 ? std::string(1, static_cast<char>(byte))
                        : Text(" ", kPhrases[byte % std::size(kPhrases)], " ");
  }
  return text;
}

mysql::TranslatedDatabase& Database() {
  static mysql::TranslatedDatabase& database = *[] {
    auto* const made = new mysql::TranslatedDatabase;
    made->Define(
        "CREATE TABLE t(id INTEGER PRIMARY KEY, name TEXT COLLATE NOCASE, n INT DEFAULT 1, price "
        "DECIMAL(10,2), day DATE, at DATETIME(3), doc JSON TEXT, bytes BLOB);"
        "INSERT INTO t VALUES (1, 'a', 2, 0.3, '2026-01-31', NULL, '[1]', X'00')");
    sqlite3_limit(made->db(), SQLITE_LIMIT_LENGTH, 1 << 16);
    sqlite3_progress_handler(
        made->db(), 100'000, [](void*) { return 1; }, nullptr);
    return made;
  }();
  return database;
}

}  // namespace
}  // namespace sextant::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string text = sextant::fuzz::Expand(data, size);
  std::string_view rest = text;
  const auto plan = sextant::mysql::Translate(&rest);
  if (!plan.ok() || plan->verb == sextant::mysql::Verb::kOther) return 0;
  sextant::mysql::TranslatedDatabase& database = sextant::fuzz::Database();
  database.SetSemantics(size % 4 != 0);
  database.Define("BEGIN");
  database.Run(text, {"1"});
  sqlite3_exec(database.db(), "ROLLBACK", nullptr, nullptr, nullptr);
  return 0;
}
