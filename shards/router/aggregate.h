// Splits a query with aggregates of one table into a part for the shards and a rest for the router.
//
// The calls of count, sum, total, avg, min and max, and those of MySQL's exact sums and variances,
// are cut out by their tokens. The shards compute them for each combination of the columns that the
// rest still uses.
#pragma once

#include <optional>
#include <string>

#include "shards/router/local_db.h"
#include "shards/router/schema.h"
#include "shards/router/tokens.h"

namespace sextant::shard {

struct Aggregate {
  const Table* table = nullptr;
  // The shards' query is these three. More conditions may follow the second.
  Piece select, where;
  std::string group_by;
  // The router puts their rows into a table, and runs the rest over it.
  std::string create, insert;
  Piece rest;
};
inline constexpr char kDropPartials[] = "DROP TABLE IF EXISTS temp.sextant_partials";

// nullopt: the query has another shape. `plain`: as OpenPlain makes it.
std::optional<Aggregate> SplitAggregate(const Schema& schema, LocalDb& plain, const Tokens& tokens,
                                        const Uses& uses);

}  // namespace sextant::shard
