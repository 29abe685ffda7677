// LiteralRows: the rows of an INSERT whose literals are too many to be bound one by one.
//
// The literals of one class (literals.h) have one translation. So a column is translated once for
// each form that its values have, and the values are bound together (sql/text/packed_cells.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "frontend/dialect/cursor.h"
#include "frontend/dialect/literals.h"
#include "frontend/dialect/tree.h"
#include "sql/session/memory_budget.h"
#include "sql/text/packed_cells.h"

namespace sextant::mysql {

class LiteralRows {
 public:
  struct Form {
    Expr value;  // the first that had this form
    LiteralClass literal_class = kNeverBound;
    bool is_bound = false;  // Otherwise its SQL serves only that literal.
  };
  // Resolves the value of a new form, and says whether it is bound.
  using Binder = std::function<bool(const Expr& value, LiteralClass literal_class, size_t column)>;

  // `cursor` takes the errors, and must outlive the forms.
  LiteralRows(Cursor& cursor, Binder bind) : cursor_(cursor), bind_(std::move(bind)) {}

  // False: it does not fit, as when it has other values than literals. No further row is taken.
  bool Add(const std::vector<Expr>& row);
  size_t size() const { return size_; }
  // By column.
  const std::vector<std::vector<Form>>& forms() const { return forms_; }

  // Only one of these two may be called, and only once.
  std::string Pack() { return std::move(cells_).Finish(); }
  void Unpack(const std::function<void(const std::vector<Expr>&)>& take_row);

 private:
  bool Add(const Expr& value, size_t column);

  Cursor& cursor_;
  const Binder bind_;
  std::vector<std::vector<Form>> forms_;
  sql::CellPacker cells_;
  sql::MemoryReservation memory_;
  size_t size_ = 0;
};

// The literal itself, without a minus before it.
inline const Expr& WithoutMinus(const Expr& value) {
  return value.kind == Expr::kUnary && value.text == "-" ? value.args[0] : value;
}

}  // namespace sextant::mysql
