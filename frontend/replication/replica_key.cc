// See replica_key.h.
#include "frontend/replication/replica_key.h"

#include <cmath>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/replication/replica_value.h"
#include "sql/schema/time_value.h"

namespace sextant::replication {
namespace {

using Forms = std::vector<sql::Value>;

// A replica's string has no storage class.
Forms StringForms(const sql::Value& value, changes::Affinity affinity) {
  const std::string bytes = mysql::ValueText(value);
  Forms forms = {bytes, sql::Blob{bytes}};
  const bool is_number =
      std::holds_alternative<int64_t>(value) || std::holds_alternative<double>(value);
  if (is_number || affinity == changes::Affinity::kText) return forms;
  if (int64_t whole = 0; absl::SimpleAtoi(bytes, &whole)) {
    if (Text(whole) == bytes) forms.emplace_back(whole);
  } else if (double real = 0; absl::SimpleAtod(bytes, &real) && !std::isnan(real)) {
    if (mysql::ValueText(real) == bytes) forms.emplace_back(real);
  }
  return forms;
}

// SQLite has a time as its text, which may leave out midnight and trailing zeros.
Forms TimeForms(const std::string& text, bool has_date) {
  constexpr size_t kMaxFractionDigits = 6;
  const schema::TimeValue time = (has_date ? schema::ParseDateTime(text) : schema::ParseTime(text))
                                     .value_or(schema::TimeValue());
  Forms forms;
  if (has_date && !time.has_time()) forms.emplace_back(time.DateText());
  for (size_t digits = 0; digits <= kMaxFractionDigits; ++digits) {
    sql::Value form = Text(has_date ? time.DateText() + " " : "", time.TimeText(digits));
    if (forms.empty() || forms.back() != form) forms.push_back(std::move(form));
  }
  return forms;
}

// The other values of which a replica makes the same.
Forms OtherForms(const sql::Value& value, const ReplicaColumn& column, changes::Affinity affinity) {
  using schema::Family;
  const Family family = column.type.family;
  Forms forms;
  if (family == Family::kDate || family == Family::kDateTime || family == Family::kTime) {
    forms = TimeForms(sql::ToText(value), /*has_date=*/family != Family::kTime);
  } else if (family == Family::kChar || family == Family::kBinary) {
    forms = StringForms(value, affinity);
  }
  std::erase(forms, value);
  return forms;
}

// `key` has the leading values of a twin, and `differs` says whether one is not the row's own.
absl::StatusOr<bool> HasTwin(const ReplicaTable& table, const changes::RowChange& insert,
                             sql::Row key, bool differs) {
  const changes::TableShape& shape = *insert.table;
  if (key.size() == shape.key_order.size()) return differs;
  const size_t column = shape.key_order[key.size()].column;
  const sql::Value& own = (*insert.after)[column];
  Forms forms = OtherForms(own, table.columns[column], shape.columns[column].affinity);
  forms.push_back(own);
  key.emplace_back();
  for (sql::Value& form : forms) {
    const bool is_other = differs || &form != &forms.back();
    key.back() = std::move(form);
    if (is_other) {
      ASSIGN_OR_RETURN(const bool exists, insert.keys->Has(shape, key));
      if (!exists) continue;
    }
    ASSIGN_OR_RETURN(const bool has_twin, HasTwin(table, insert, key, is_other));
    if (has_twin) return true;
  }
  return false;
}

}  // namespace

absl::Status CheckKeyIsDistinct(const ReplicaTable& table, Lsn lsn,
                                const changes::RowChange& insert) {
  ASSIGN_OR_RETURN(const bool has_twin, HasTwin(table, insert, {}, /*differs=*/false));
  if (!has_twin) return absl::OkStatus();
  return absl::InvalidArgumentError(
      Text("at lsn ", lsn, ", two rows of ", table.name, " have the key (",
           ShownKey(table, *insert.after), ") in different forms, such as a text and a blob. A ",
           "MySQL key cannot hold both: change one of them, and make a new first copy"));
}

}  // namespace sextant::replication
