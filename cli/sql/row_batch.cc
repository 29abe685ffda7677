// See row_batch.h.
#include "cli/sql/row_batch.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"

namespace sextant::cli {
namespace {

constexpr size_t kValuesPerStatement = 512;
constexpr size_t kBytesPerStatement = size_t{256} * 1024;

// "(?,?)"
std::string Placeholders(size_t columns) {
  std::string text = "(?";
  for (size_t i = 1; i < columns; ++i) text += ",?";
  return text + ")";
}

// A node translates MySQL's dialect with the table's types, so that each value is converted.
v1::SqlStatement InDialect(const std::string& text, sql::Dialect dialect) {
  v1::SqlStatement statement;
  statement.set_sql(text);
  if (dialect == sql::Dialect::kMysql) statement.mutable_mysql()->set_source(text);
  return statement;
}

// The statement of each row.
std::vector<QueuedStatement> TakeApart(v1::SqlStatement joined, const v1::SqlStatement& single,
                                       std::vector<std::string> places) {
  std::vector<QueuedStatement> statements(places.size());
  const int columns = joined.parameters_size() / static_cast<int>(places.size());
  int next = 0;
  for (size_t row = 0; row < places.size(); ++row) {
    statements[row].place = std::move(places[row]);
    statements[row].sql = single;
    for (int i = 0; i < columns; ++i) {
      *statements[row].sql.add_parameters() = std::move(*joined.mutable_parameters(next++));
    }
  }
  return statements;
}

}  // namespace

RowBatch::RowBatch(StatementRunner* runner, const std::string& table, int columns, bool is_plain,
                   sql::Dialect dialect)
    : runner_(*runner),
      columns_(static_cast<size_t>(columns)),
      full_(is_plain ? std::max<size_t>(kValuesPerStatement / columns_, 1) : 1),
      single_(InDialect(Text("INSERT INTO ", table, " VALUES", Placeholders(columns_)), dialect)) {
  std::string many = Text("INSERT OR ABORT INTO ", table, " VALUES", Placeholders(columns_));
  for (size_t row = 1; row < full_; ++row) many += "," + Placeholders(columns_);
  many_ = InDialect(many, dialect);
}

void RowBatch::EndRow(std::string place) {
  places_.push_back(std::move(place));
  for (size_t i = 1; i <= columns_; ++i) {
    bytes_ += joined_.parameters(joined_.parameters_size() - static_cast<int>(i)).text().size();
  }
  const bool is_full = places_.size() == full_;
  if (!is_full && bytes_ < kBytesPerStatement) return;
  if (!is_full || full_ == 1) return Flush();
  QueuedStatement statement;
  statement.place = places_.front();
  statement.sql = std::exchange(joined_, {});
  statement.sql.MergeFrom(many_);
  statement.take_apart = [single = single_,
                          places = std::exchange(places_, {})](v1::SqlStatement joined) {
    return TakeApart(std::move(joined), single, places);
  };
  bytes_ = 0;
  runner_.Add(std::move(statement));
}

void RowBatch::Flush() {
  if (places_.empty()) return;
  for (QueuedStatement& statement :
       TakeApart(std::exchange(joined_, {}), single_, std::exchange(places_, {}))) {
    runner_.Add(std::move(statement));
  }
  bytes_ = 0;
}

}  // namespace sextant::cli
