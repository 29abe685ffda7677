// LookaheadScope: tells a connection's Lookahead which statement is running.
#pragma once

#include "compute-node/sql/connection.h"
#include "compute-node/sql/scout/scout.h"

namespace sextant::sql {

// While it exists, the misses of the connection are those of this statement. `source` has its
// values. A statement without one is not scouted.
class LookaheadScope {
 public:
  LookaheadScope(Connection& connection, const PreparedStatement& prepared,
                 const Statement* source);
  ~LookaheadScope();
  LookaheadScope(const LookaheadScope&) = delete;
  LookaheadScope& operator=(const LookaheadScope&) = delete;

 private:
  ScoutedStatement Copy() const;

  Connection& connection_;
  const PreparedStatement& prepared_;
  const Statement* const source_;
};

}  // namespace sextant::sql
