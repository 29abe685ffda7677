// The tables of a database that are told, and how one set of them becomes another. Internal to
// sql/changes.
#pragma once

#include <optional>
#include <vector>

#include "sql/changes/deriver.h"
#include "sql/changes/tree_diff.h"
#include "sql/text/schema_edit.h"

namespace sextant::changes {

// `tables` are by name. Null: there is none.
const Tree* FindTable(const std::vector<Tree>& tables, const std::string& name);

// sqlite_schema itself.
Tree SchemaTree();

// From the rows of sqlite_schema, by name. Shapes are taken from `known` where the text is the
// same.
absl::StatusOr<std::vector<Tree>> ToldTables(const std::vector<sql::Row>& schema,
                                             const TableFilter& filter,
                                             const std::vector<Tree>& known, Scope scope);

struct SchemaDiff {
  std::vector<SchemaChange> changes;
  // For each new table, what its rows are compared with.
  struct Origin {
    Tree tree;
    Conversion conversion;
  };
  std::vector<Origin> origins;
};
// Without `edits` the changes are a guess. Rows are compared in every case, so they are right even
// if the guess or the edits are not.
SchemaDiff CompareSchemas(const std::vector<Tree>& old, const std::vector<Tree>& now,
                          const std::optional<sql::SchemaEdits>& edits,
                          const ChooseAlteration& choose);

}  // namespace sextant::changes
