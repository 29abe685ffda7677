// See optimizer_faults.h.
#include "sql/sqlite/optimizer_faults.h"

#include <sqlite3.h>

#include "common/base/text.h"
#include "sql/text/statement_text.h"

namespace sextant::sql {
namespace {

// In SQLite's own numbers.
constexpr uint32_t kQueryFlattener = 0x1;
constexpr uint32_t kOmitNoopJoin = 0x100;
constexpr uint32_t kSeekScan = 0x20000;
constexpr uint32_t kBloomFilter = 0x80000;

// Optimizations with which ordinary queries have wrong results, and the version that is free of it.
constexpr struct {
  uint32_t optimization;
  int mended;  // as sqlite3_libversion_number() has it
} kFaults[] = {
    // A join over an index on an expression misses rows: the filter holds row ids instead.
    {kBloomFilter, 3041002},
    // `a = ? AND b IN (...) AND c <= ?` over an index on (a, b, c) returns rows with a larger c.
    {kSeekScan, 3042000},
    // Behind a LEFT JOIN that is left out as unused, ORDER BY ... DESC may be ascending, and LIMIT
    // takes other rows.
    {kOmitNoopJoin, 3047000},
};

// SQLite 3.40 may crash where a subquery was flattened around a window function of another one.
// 3.46.1 is the earliest version that was tried and does not. The function is looked for near the
// beginning, for the text may be the rest of a long script.
bool MayCrashFlattener(std::string_view sql) {
  return sqlite3_libversion_number() < 3046001 && Mentions(sql.substr(0, 4096), "over");
}

}  // namespace

uint32_t FaultyOptimizations() {
  uint32_t faulty = 0;
  for (const auto& fault : kFaults) {
    if (sqlite3_libversion_number() < fault.mended) faulty |= fault.optimization;
  }
  return faulty;
}

uint32_t FaultyOptimizationsFor(std::string_view sql) {
  return FaultyOptimizations() | (MayCrashFlattener(sql) ? kQueryFlattener : 0);
}

bool MustFindRowsFirst(Verb verb, std::string_view statement) {
  if (sqlite3_libversion_number() >= 3041002) return false;
  return (verb == Verb::kDelete || verb == Verb::kUpdate) && Mentions(statement, "select");
}

std::string WithLimit(std::string_view statement) {
  return Text(statement.substr(0, statement.find_last_not_of("; \t\r\n") + 1), "\nLIMIT -1");
}

bool IsNestedTooDeeply(std::string_view sql) {
  constexpr int kMaxDepth = 100;
  if (sqlite3_libversion_number() < 3046000) return false;
  SkipToStatement(&sql);
  Lexer lexer(sql);
  StatementBoundary boundary;
  int depth = 0;
  for (Token token = lexer.Next(); token.kind != Token::kEnd; token = lexer.Next()) {
    if (boundary.EndsAt(token)) break;
    if (token.Is(")")) --depth;
    if (token.Is("(") && ++depth > kMaxDepth) return true;
  }
  return false;
}

}  // namespace sextant::sql
