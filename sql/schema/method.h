// Method: how a table gets from one definition to another. Core.
//
// SQLite does not check a replaced definition against the rows and indexes, so a wrong choice
// corrupts the table. Every change that is not known to be safe is therefore a rebuild.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "sql/schema/database.h"
#include "sql/schema/table.h"

namespace sextant::schema {

// What the choice depends on besides the two definitions.
struct Circumstances {
  bool may_redefine = false;  // The text in sqlite_schema may be replaced.
  bool is_forced = false;     // The statement says FORCE.
  // A row that is older than an ADD COLUMN stores no value for it, and reads as the present
  // default. This says whether such rows may exist, and is nullopt until a scan has looked.
  std::optional<bool> may_lack_values;
  // Whether the table exceeds --sql-small-table. It is nullopt until the table is measured.
  std::optional<bool> is_large;
  bool is_shard =
      false;  // Its definitions must equal those of the other shards, whatever its size.
};

struct Method {
  enum Kind {
    kNative,     // SQLite's own statements add the columns and change the indexes.
    kRedefine,   // The table's text is replaced as well.
    kScanFirst,  // The choice depends on whether all rows store values for `new_defaults`.
    kRebuild,
  };
  Kind kind = kRebuild;
  std::vector<size_t> new_defaults;  // These are positions of columns.
  std::string why_rebuilt;
  std::string why_read;  // It is not empty if a whole table or index is read without a rebuild.

  bool is_instant() const { return kind != kRebuild && why_read.empty(); }
};

Method ChooseMethod(const Object& object, const Table& before, const Table& after,
                    const Circumstances& circumstances);

}  // namespace sextant::schema
