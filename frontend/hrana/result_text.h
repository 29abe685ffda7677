// ResultText: a StmtResult in Hrana's JSON, written while the rows come.
#pragma once

#include <string>

#include "sql/request/types.h"

namespace sextant::hrana {

// [{"name": ..., "decltype": ...}, ...]
void AppendColumns(const std::vector<sql::Column>& columns, std::string* out);
// "affected_row_count":1,"last_insert_rowid":"7"
void AppendEffects(const sql::StatementResult& result, std::string* out);

class ResultText {
 public:
  explicit ResultText(bool wants_rows) : wants_rows_(wants_rows) {}
  // The first part of the result, or more rows of it.
  void Add(const sql::StatementResult& part);
  size_t size() const { return text_.size(); }
  std::string Take();

 private:
  const bool wants_rows_;
  std::string text_;
  std::string effects_;
  bool has_rows_ = false;
};

// A DescribeResult.
void AppendDescription(const sql::StatementResult& result, std::string* out);

}  // namespace sextant::hrana
