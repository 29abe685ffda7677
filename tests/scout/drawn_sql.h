// DrawnSql: a seeded schema with rows, and statements for it. All are deterministic.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "common/base/prng.h"
#include "sql/request/types.h"

namespace sextant::sql {

class DrawnSql {
 public:
  DrawnSql(uint64_t seed, uint64_t rows, uint32_t page_bytes);

  // These two are scripts.
  std::string Schema();
  std::string Rows();

  std::string Query();
  std::string QueryWithLimit();
  // A query, a write, a change of the schema, or the beginning or end of a transaction.
  Statement Any();

 private:
  // {a!b} is a choice, $X a variable, and # the number of a row.
  std::string Expand(std::string_view text);
  void Set(char name, std::string_view text) { variables_[name] = Expand(text); }
  std::string ForNewRows(std::string_view text);

  Prng random_;
  uint64_t rows_;
  std::map<char, std::string> variables_;
};

}  // namespace sextant::sql
