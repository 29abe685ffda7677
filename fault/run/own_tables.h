// OwnTables: gives the tables of a Load unique names, for a database that belongs to a user.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "fault/load/sql_caller.h"

namespace sextant::fault {

class OwnTables {
 public:
  OwnTables();

  const std::string& prefix() const { return prefix_; }
  // Its sessions put the prefix before each table of statements.h.
  OpenStream opener() const;
  absl::Status Drop(const std::vector<std::string>& endpoints, absl::Duration timeout) const;

 private:
  const std::string prefix_;
};

}  // namespace sextant::fault
