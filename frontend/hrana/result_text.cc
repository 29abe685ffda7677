// See result_text.h.
#include "frontend/hrana/result_text.h"

#include <utility>

#include "common/base/text.h"
#include "frontend/hrana/values.h"

namespace sextant::hrana {

void AppendColumns(const std::vector<sql::Column>& columns, std::string* out) {
  out->push_back('[');
  for (const sql::Column& column : columns) {
    if (&column != &columns.front()) out->push_back(',');
    out->append(R"({"name":)");
    AppendText(column.name, out);
    out->append(R"(,"decltype":)");
    AppendTextOrNull(column.declared_type, out);
    out->push_back('}');
  }
  out->push_back(']');
}

void AppendEffects(const sql::StatementResult& result, std::string* out) {
  out->append(Text(R"("affected_row_count":)", result.changes, R"(,"last_insert_rowid":")",
                   result.last_insert_rowid, "\""));
}

void ResultText::Add(const sql::StatementResult& part) {
  if (text_.empty()) {
    text_ = R"({"cols":)";
    AppendColumns(part.columns, &text_);
    text_ += R"(,"rows":[)";
  }
  for (const sql::Row& row : part.rows) {
    if (!wants_rows_) break;
    if (std::exchange(has_rows_, true)) text_.push_back(',');
    AppendRow(row, &text_);
  }
  effects_.clear();
  AppendEffects(part, &effects_);
}

std::string ResultText::Take() {
  if (text_.empty()) Add({});  // a text without a statement
  return Text(text_, "],", effects_, "}");
}

void AppendDescription(const sql::StatementResult& result, std::string* out) {
  const sql::Description description = result.description.value_or(sql::Description());
  out->append(R"({"params":[)");
  for (const std::string& name : description.parameters) {
    if (&name != &description.parameters.front()) out->push_back(',');
    out->append(R"({"name":)");
    AppendTextOrNull(name, out);
    out->push_back('}');
  }
  out->append(R"(],"cols":)");
  AppendColumns(result.columns, out);
  out->append(Text(R"(,"is_explain":)", description.is_explain ? "true" : "false",
                   R"(,"is_readonly":)", description.is_read_only ? "true" : "false", "}"));
}

}  // namespace sextant::hrana
