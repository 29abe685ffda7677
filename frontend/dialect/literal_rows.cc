// See literal_rows.h.
#include "frontend/dialect/literal_rows.h"

#include <algorithm>
#include <optional>

#include "common/base/check.h"

namespace sextant::mysql {
namespace {

// A row finds its form by trying them in turn.
constexpr size_t kMaxForms = 32;
// A connection binds no value above 64 MiB.
constexpr size_t kMaxPackedBytes = 32 << 20;

bool IsLiteral(const Expr& expr) {
  return (expr.kind <= Expr::kHex || expr.kind == Expr::kDefault) && expr.slot == Expr::kNoSlot;
}

}  // namespace

bool LiteralRows::Add(const std::vector<Expr>& row) {
  if (size_ == 0) forms_.resize(row.size());
  if (row.empty() || row.size() != forms_.size()) return false;
  for (size_t i = 0; i < row.size(); ++i) {
    if (!Add(row[i], i)) return false;
  }
  if (cells_.bytes() > kMaxPackedBytes) return false;
  if (cells_.bytes() > memory_.bytes()) cursor_.Fail(memory_.Resize(2 * cells_.bytes()));
  ++size_;
  return true;
}

bool LiteralRows::Add(const Expr& value, size_t column) {
  std::vector<Form>& forms = forms_[column];
  const Expr& literal = WithoutMinus(value);
  if (!IsLiteral(literal)) return false;
  const bool has_class = literal.kind == Expr::kText || literal.kind == Expr::kNumber;
  const LiteralClass literal_class =
      has_class ? ClassOfLiteral(literal.kind == Expr::kText, literal.text) : kNeverBound;
  const auto is_its = [&](const Form& form) {
    const Expr& other = WithoutMinus(form.value);
    return form.literal_class == literal_class && form.value.kind == value.kind &&
           (form.is_bound || (other.kind == literal.kind && other.text == literal.text));
  };
  const size_t at = std::ranges::find_if(forms, is_its) - forms.begin();
  if (at == kMaxForms) return false;
  if (at == forms.size()) {
    Form& form = forms.emplace_back(Form{value, literal_class});
    form.is_bound = bind_(form.value, literal_class, column);
  }
  cells_.Add({static_cast<uint8_t>(at), literal.text});
  return true;
}

void LiteralRows::Unpack(const std::function<void(const std::vector<Expr>&)>& take_row) {
  const std::string packed = Pack();
  std::vector<Expr> row(size_ > 0 ? forms_.size() : 0);
  for (size_t index = 0; index < size_ * row.size(); ++index) {
    const size_t column = index % row.size();
    const std::optional<sql::Cell> cell = sql::CellAt(packed, index);
    SEXTANT_CHECK(cell.has_value());
    Expr& value = row[column] = forms_[column][cell->form].value;
    (value.args.empty() ? value : value.args[0]).text = cell->text;
    if (column + 1 == row.size()) take_row(row);
  }
}

}  // namespace sextant::mysql
