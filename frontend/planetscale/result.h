// Result: what comes of one statement, as PlanetScale's clients read it.
//
// A row is the lengths of its values and one text of all of them. Columns have types by Vitess's
// names, and the client casts by them: so they are chosen when all rows are there.
#pragma once

#include <string>
#include <vector>

#include "frontend/mysql/statements.h"
#include "sql/session/memory_budget.h"

namespace sextant::planetscale {

inline constexpr size_t kMaxAnswerBytes = 16 << 20;  // about

class Result final : public mysql::Answers {
 public:
  // "result":{...} or "error":{...}
  std::string Take();

  // --- Answers
  void Fail(const mysql::MysqlError& error) override;
  void Done(const mysql::Completion& completion) override;
  void BeginRows(const std::vector<sql::Column>& columns, const std::vector<sql::Row>& first,
                 mysql::LaterRows later) override;
  std::optional<mysql::MysqlError> AddRow(const sql::Row& row) override;
  void EndRows(uint16_t warnings) override;
  void Described(mysql::Plan, const std::vector<sql::Column>&) override {}  // nobody asks

 private:
  std::string text_;
  std::vector<sql::Column> columns_;
  std::vector<sql::Row> rows_;
  size_t bytes_ = 0;               // of rows_, once they are written
  sql::MemoryReservation memory_;  // of rows_ and text_
};

}  // namespace sextant::planetscale
