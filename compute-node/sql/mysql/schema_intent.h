// Collects what the schema changes of a write transaction mean. Its commit records that for the
// streams of row changes (sql/changes/schema_note.h).
//
// Each edit is kept with the schema's version before its statement. An edit counts only while the
// version is higher, so a rollback to a savepoint and a statement without effect remove it.
#pragma once

#include <cstddef>
#include <cstdint>

#include "compute-node/sql/connection.h"
#include "sql/text/schema_edit.h"

namespace sextant::sql {

// Around one statement that may change the schema. In binlog mode it does nothing.
class SchemaIntent {
 public:
  explicit SchemaIntent(Connection* connection);

  // Before the statement commits.
  void Add(const SchemaEdits& edits);
  // After a failure it runs no SQL, so SQLite keeps its message.
  void End(bool has_succeeded);

 private:
  uint32_t Version() const;

  Connection& connection_;
  VolumeFile* const file_;
  const uint32_t version_;
  size_t added_ = 0;
};

}  // namespace sextant::sql
