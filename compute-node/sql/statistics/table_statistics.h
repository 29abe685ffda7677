// The statistics of one table, as rows of sqlite_stat1: how they are read, counted and stored.
//
// Functions that return an int return a SQLite code, as in own_query.h.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace sextant::sql {

class Connection;

// A smaller table is recorded with this size and nothing else, so SQLite takes all its indexes for
// selective. A plan for a few rows would scan the table, and go on doing so while it grows.
inline constexpr int64_t kSmallTableRows = 1000;

struct TableStatistics {
  // For each index: its entries, and how many share a value of its first column, of its first two,
  // and so on. The empty name stands for a table without an index.
  std::map<std::string, std::vector<int64_t>> by_index;

  int64_t rows() const;
  bool is_large() const { return rows() > kSmallTableRows; }
  // Whether plans may differ. Anything less is not worth that all connections compile again.
  bool DiffersFrom(const TableStatistics& other) const;
};

int ReadStatistics(Connection& connection, const std::string& table, TableStatistics* stored);
// Counts on a snapshot, without the write lock. It reads a limited number of entries of each index.
int CountStatistics(Connection& connection, const std::string& table, TableStatistics* counted);
// In one commit. The caller holds the write lock.
int StoreStatistics(Connection& connection, const std::map<std::string, TableStatistics>& tables);

}  // namespace sextant::sql
