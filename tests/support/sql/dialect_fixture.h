// A session that takes statements in MySQL's dialect and in SQLite's.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "frontend/dialect/translate.h"
#include "sql/text/sqlite_message.h"
#include "tests/support/sql/session_fixture.h"

namespace sextant::sql {

inline std::string Numbered(const Error& error) {
  return WithMysqlNumber(error.mysql_number, error.message);
}

class TwoDialectsTest : public SessionTest {
 protected:
  explicit TwoDialectsTest(const SqlOptions& options = {}) : SessionTest(options) {}

  // The rows of the last statement, or the first error.
  std::string Mysql(std::string_view text) {
    std::string rows;
    while (mysql::SkipToStatement(&text)) {
      const absl::StatusOr<mysql::Plan> plan = mysql::Translate(&text);
      if (!plan.ok()) return Numbered(ToError(plan.status()));
      Request request = MakeRequest({plan->sql.sql});
      request.statements[0].mysql = {.source = plan->source, .is_definition = plan->is_definition};
      const Answer answer = client_.Run(std::move(request));
      if (!answer.ok()) return Numbered(*answer.error);
      rows = answer.rows();
      warning_ = answer.results.back().warning;
    }
    return rows;
  }
  std::string Sqlite(const std::string& script) {
    const Answer answer = client_.Script(script);
    return answer.ok() ? answer.rows() : Numbered(*answer.error);
  }
  std::string Schema() { return Sqlite("SELECT sql FROM sqlite_schema ORDER BY name"); }
  std::string Root() { return Sqlite("SELECT rootpage FROM sqlite_schema WHERE name = 't'"); }

  SqlClient client_{*executor_};
  std::string warning_;  // It is that of the last statement in MySQL's dialect.
};

}  // namespace sextant::sql
