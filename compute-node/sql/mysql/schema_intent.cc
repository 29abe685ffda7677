// See schema_intent.h.
#include "compute-node/sql/mysql/schema_intent.h"

#include <algorithm>
#include <vector>

#include "compute-node/sql/own_query.h"

namespace sextant::sql {

SchemaIntent::SchemaIntent(Connection* connection)
    : connection_(*connection), file_(connection->volume_file()), version_(Version()) {}

// Counted from the start of the write transaction.
uint32_t SchemaIntent::Version() const {
  uint32_t version = 0;
  if (file_ == nullptr || !connection_.in_write_transaction()) return 0;
  const bool is_read = PinSnapshot(connection_, &version) == SQLITE_OK;
  return is_read ? version - file_->schema_version() : 0;
}

void SchemaIntent::Add(const SchemaEdits& edits) {
  if (file_ == nullptr) return;
  for (const SchemaEdit& edit : edits) file_->schema_edits().push_back({version_, edit});
  added_ += edits.size();
}

void SchemaIntent::End(bool has_succeeded) {
  if (file_ == nullptr || file_->schema_edits().empty()) return;
  std::vector<VolumeFile::NotedEdit>& edits = file_->schema_edits();
  if (!has_succeeded) return edits.resize(edits.size() - std::min(added_, edits.size()));
  const uint32_t version = Version();
  std::erase_if(edits, [&](const auto& noted) { return noted.schema_version >= version; });
}

}  // namespace sextant::sql
