// LiteralRows: the rows of an INSERT whose literals are too many to be bound one by one.
//
// The literals of one class (literals.h) have one translation. So a column is translated once for
// each form that its values have, and the values are bound together (sql/text/packed_cells.h).
#pragma once

#include <cstddef>
#include <functional>
#include <utility>
#include <vector>

#include "frontend/dialect/cursor.h"
#include "frontend/dialect/literals.h"
#include "frontend/dialect/sql_writer.h"
#include "frontend/dialect/tree.h"
#include "frontend/dialect/types.h"
#include "sql/request/types.h"
#include "sql/session/memory_budget.h"
#include "sql/text/packed_cells.h"

namespace sextant::mysql {

class LiteralRows {
 public:
  // Writes a resolved value for its column, or nothing if the column takes none.
  using PrintValue = std::function<void(const Expr& value, size_t column)>;

  // `cursor` takes the errors. All three must outlive the rows.
  LiteralRows(Cursor& cursor, Typer& typer, SqlWriter& out, PrintValue print)
      : cursor_(cursor), typer_(typer), out_(out), print_(std::move(print)) {}

  // False: it does not fit, as when it has other values than literals. No further row is taken.
  bool Add(const std::vector<Expr>& row);

  // One of these two ends the work. The first writes a query for the rows, and returns the values
  // of its parameters. `print_more` writes further columns.
  sql::Row PrintQuery(const std::function<void()>& print_more) &&;
  void Unpack(const std::function<void(const std::vector<Expr>&)>& take_row) &&;

 private:
  struct Form {
    Expr value;  // the first that had this form
    LiteralClass literal_class = kNeverBound;
    bool is_written = false;
    bool is_bound = false;  // Otherwise its SQL repeats the literal, and serves no other.
  };

  bool Add(const Expr& value, size_t column);
  void Probe(Form* form, size_t column);
  void PrintColumn(size_t column, size_t slot);

  Cursor& cursor_;
  Typer& typer_;
  SqlWriter& out_;
  const PrintValue print_;
  std::vector<std::vector<Form>> forms_;  // by column
  sql::CellPacker cells_;
  sql::MemoryReservation memory_;
  size_t size_ = 0;
};

}  // namespace sextant::mysql
