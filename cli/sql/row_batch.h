// RowBatch: rows for a table, many of them in one INSERT, which costs a fraction of as many
// INSERTs.
//
// INSERT OR ABORT is carried out wholly or not at all. Where one of the rows is refused, the runner
// goes on with the rows one by one, so that the others are inserted and the message names the line.
#pragma once

#include <string>
#include <vector>

#include "cli/sql/statement_runner.h"
#include "sql/text/table_dialect.h"

namespace sextant::cli {

class RowBatch {
 public:
  // `table` as SQL names it. `is_plain`: it has no triggers and does not refer to itself. Others
  // get an INSERT a row, for they could see the difference. The INSERT is in `dialect`.
  RowBatch(StatementRunner* runner, const std::string& table, int columns, bool is_plain,
           sql::Dialect dialect);

  // A row: its values, from the first column to the last, then where it stands in the file.
  v1::SqlValue* AddValue() { return joined_.add_parameters(); }
  void EndRow(std::string place);
  // Queues the rows that do not fill a statement.
  void Flush();

 private:
  StatementRunner& runner_;
  const size_t columns_, full_;
  v1::SqlStatement single_, many_;  // the INSERT of one row and of `full_` rows, without values
  v1::SqlStatement joined_;         // all rows' values
  size_t bytes_ = 0;
  std::vector<std::string> places_;
};

}  // namespace sextant::cli
