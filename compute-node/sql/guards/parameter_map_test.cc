// Statements with many named or numbered parameters behave as SQLite's own would.
#include "compute-node/sql/guards/parameter_map.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "common/base/prng.h"
#include "common/base/text.h"
#include "tests/support/sql/session_fixture.h"

namespace sextant::sql {
namespace {

using ::testing::HasSubstr;

class ManyParametersTest : public SessionTest {
 protected:
  // `prefix`1, `prefix`2, ...
  static std::string List(const char* prefix, int count) {
    std::string list;
    for (int i = 1; i <= count; ++i) list += Text(i > 1 ? ", " : "", prefix, i);
    return list;
  }
};

TEST_F(ManyParametersTest, NumbersNamesColumnsAndValuesAreThoseOfSqlite) {
  sqlite3* db = nullptr;
  ASSERT_EQ(sqlite3_open(":memory:", &db), SQLITE_OK);
  SqlClient client(*executor_);
  Prng prng(1);
  for (int round = 0; round < 20; ++round) {
    std::string sql = "SELECT ':a ?1' /* @b */";
    for (int i = 0; i < 900; ++i) {
      constexpr const char* kForms[] = {"?", "?0", ":n", "@n", "$a::b"};
      sql += prng.OneIn(3) ? " + " : ", ";
      sql += prng.OneIn(8) ? "?" : Text(kForms[prng.Below(5)], prng.Between(1, 20 + 30 * round));
    }
    ASSERT_NE(ParameterMap::For(sql, 250000), nullptr);
    sqlite3_stmt* stmt = nullptr;
    ASSERT_EQ(sqlite3_prepare_v2(db, sql.c_str(), -1, &stmt, nullptr), SQLITE_OK);
    Request request = MakeRequest({sql, sql, sql});  // described, run, and run from the cache
    request.statements[0].is_only_described = true;
    std::vector<std::string> names;
    for (int i = 1; i <= sqlite3_bind_parameter_count(stmt); ++i) {
      const char* name = sqlite3_bind_parameter_name(stmt, i);
      names.emplace_back(name != nullptr ? name : "");
      sqlite3_bind_int(stmt, i, 7 * i);
      request.statements[1].parameters.emplace_back(int64_t{7} * i);
      request.statements[2].parameters.emplace_back(int64_t{name != nullptr ? 0 : 7} * i);
      if (name != nullptr)
        request.statements[2].named_parameters.emplace_back(name, int64_t{7} * i);
    }
    const Answer answer = client.Run(request);
    ASSERT_EQ(answer.message(), "");
    ASSERT_EQ(sqlite3_step(stmt), SQLITE_ROW);
    EXPECT_EQ(answer.results[0].description->parameters, names);
    for (int i = 1; i < sqlite3_column_count(stmt); ++i) {
      for (const StatementResult* result : {&answer.results[1], &answer.results[2]}) {
        ASSERT_EQ(result->columns[i].name, sqlite3_column_name(stmt, i));
        ASSERT_EQ(result->rows[0][i], Value(int64_t{sqlite3_column_int64(stmt, i)}));
      }
    }
    sqlite3_finalize(stmt);
  }
  sqlite3_close(db);
}

// SQLite's list of parameters is what makes it quadratic.
TEST_F(ManyParametersTest, SqliteListsNoneOfThemAndTheStatementIsCached) {
  VolumeVfs vfs(&volume_);
  const auto connection = Connection::Open(vfs, {});
  ASSERT_TRUE(connection.ok());
  for (const char* prefix : {"?", ":p"}) {
    const std::string sql = Text("SELECT 1 IN (", List(prefix, 5000), ")");
    PreparedStatement prepared;
    ASSERT_EQ((*connection)->statements().Prepare(sql, &prepared), SQLITE_OK);
    for (int i = 1; i <= 5000; ++i) {
      ASSERT_EQ(sqlite3_bind_parameter_name(prepared.get(), i), nullptr);
    }
    prepared.SetQuick(true);
    prepared.Drop();
    EXPECT_TRUE((*connection)->statements().IsQuick(sql));
  }
}

TEST_F(ManyParametersTest, RepeatedExpressionsStoredTextAndErrorsStayAsTyped) {
  SqlClient client(*executor_);
  const auto run = [&](const std::string& sql, int values) {
    Request request = MakeRequest({sql});
    request.statements[0].parameters.assign(values, int64_t{1});
    const Answer answer = client.Run(request);
    return answer.message() + answer.rows();
  };
  const std::string list = List(":p", 300);
  EXPECT_EQ(run(Text("SELECT :a + 1 UNION SELECT 1 IN (", list, ") ORDER BY :a + 1"), 301), "1;2;");
  EXPECT_EQ(run(Text("CREATE TABLE t AS SELECT :a WHERE 1 IN (", list, ")"), 301), "");
  EXPECT_EQ(run("SELECT name FROM pragma_table_info('t')", 0), ":a;");
  EXPECT_EQ(run(Text("SELECT ", list), 299), "parameter :p300 was not given a value");
  EXPECT_THAT(run(Text("SELECT ?0, ", list), 300), HasSubstr("variable number must be between"));
  EXPECT_THAT(run(Text("SELECT ", list, "; SELECT 1"), 300), HasSubstr("more than one statement"));
  EXPECT_THAT(run(Text("SELECT 1 IN (", List(":p", 250001), ")"), 0),
              HasSubstr("too many SQL variables: the limit is "));
}

}  // namespace
}  // namespace sextant::sql
