// SnapshotHold: a session that keeps the database as it was from being collected, as others see it.
#pragma once

#include <string>

#include "common/log/lsn.h"

namespace sextant::sql {

struct SnapshotHold {
  std::string client;     // where its requests come from, HOST:PORT; empty: it was not said
  std::string statement;  // what it runs or ran last, without values
  bool is_running = false;
  Lsn read_point;
  // It may still write, and cannot be sure of a replay. Any commit above it may then fail it.
  bool may_fail_if_behind = false;
};

}  // namespace sextant::sql
