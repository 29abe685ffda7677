// LoadedStatistics: keeps the statistics that one connection plans with up to date.
//
// SQLite reads sqlite_stat1 together with the schema, and new statistics do not change the schema's
// version. So this watches the pages of that table, and has the schema loaded again when one is
// newer. That works on every node, whoever has written the table.
//
// Thread-safety: none; it belongs to one connection.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "common/base/ids.h"
#include "common/log/lsn.h"

namespace sextant::sql {

class Connection;
class SqlEngine;

class LoadedStatistics {
 public:
  explicit LoadedStatistics(Connection* connection) : connection_(*connection) {}

  // SQLite is about to load the schema for the first time, at this LSN or above.
  void Begin(Lsn at) { current_at_ = at; }
  // Whether no durable commit has changed them. It never waits, and says false if it cannot tell.
  bool AreCurrent(SqlEngine& engine);
  // Call it outside a transaction, because a transaction and its replays must keep their plans.
  // After a failure, the connection goes on with the statistics that it has.
  void Renew(SqlEngine& engine);
  // It rises with new statistics.
  Lsn version() const { return version_; }

 private:
  Connection& connection_;
  Lsn current_at_;
  Lsn version_;
  std::vector<PageNo> pages_;
  std::optional<uint32_t> listed_for_;  // the schema's version
};

}  // namespace sextant::sql
