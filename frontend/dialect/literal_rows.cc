// See literal_rows.h.
#include "frontend/dialect/literal_rows.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/check.h"
#include "common/base/text.h"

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
           (form.is_bound || !form.is_written ||
            (other.kind == literal.kind && other.text == literal.text));
  };
  const size_t at = std::ranges::find_if(forms, is_its) - forms.begin();
  if (at == kMaxForms) return false;
  if (at == forms.size()) Probe(&forms.emplace_back(Form{value, literal_class}), column);
  cells_.Add({static_cast<uint8_t>(at), literal.text});
  return true;
}

// Only the conversion for the column knows whether it needs the literal's text.
void LiteralRows::Probe(Form* form, size_t column) {
  typer_.Resolve(form->value);
  WithoutMinus(form->value).is_bindable = form->literal_class != kNeverBound;
  const size_t size = out_.size();
  out_.BindBy([&](bool /*is_integer*/) {
    form->is_bound = true;
    out_.Write("?");
  });
  print_(form->value, column);
  out_.BindBy(nullptr);
  form->is_written = out_.size() > size;
  out_.Truncate(size);
}

void LiteralRows::PrintColumn(size_t column, size_t slot) {
  const auto cell = [&](sql::CellPart part) {
    out_.Write(Text("mysql_cell(?", slot + 1, ", ", sql::kPackedRow, " * ", forms_.size(), " + ",
                    column, ", ", static_cast<int>(part), ")"));
  };
  out_.BindBy(
      [&](bool is_integer) { cell(is_integer ? sql::CellPart::kInteger : sql::CellPart::kText); });
  const std::vector<Form>& forms = forms_[column];
  if (forms.size() == 1) {
    print_(forms[0].value, column);
  } else {
    out_.Write("CASE ");
    cell(sql::CellPart::kForm);
    for (size_t i = 0; i < forms.size(); ++i) {
      out_.Write(Text(" WHEN ", i, " THEN "));
      print_(forms[i].value, column);
    }
    out_.Write(" END");
  }
  out_.BindBy(nullptr);
}

sql::Row LiteralRows::PrintQuery(const std::function<void()>& print_more) && {
  const size_t slot = out_.TakePackedSlots();
  std::string_view before = " SELECT ";
  for (size_t column = 0; column < forms_.size(); ++column) {
    if (!forms_[column][0].is_written) continue;
    out_.Write(std::exchange(before, ", "));
    PrintColumn(column, slot);
  }
  print_more();
  out_.Write(Text(" FROM (WITH RECURSIVE mysql_count(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM ",
                  "mysql_count WHERE n + 1 < ?", slot + 2, ") SELECT n AS ", sql::kPackedRow,
                  " FROM mysql_count) WHERE TRUE"));
  sql::Row values;
  values.emplace_back(sql::Blob{std::move(cells_).Finish()});
  values.emplace_back(static_cast<int64_t>(size_));
  return values;
}

void LiteralRows::Unpack(const std::function<void(const std::vector<Expr>&)>& take_row) && {
  const std::string packed = std::move(cells_).Finish();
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
