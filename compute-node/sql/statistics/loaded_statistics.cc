// See loaded_statistics.h.
#include "compute-node/sql/statistics/loaded_statistics.h"

#include <algorithm>

#include "compute-node/sql/engine.h"
#include "compute-node/sql/own_query.h"

namespace sextant::sql {

bool LoadedStatistics::AreCurrent(SqlEngine& engine) {
  const SchemaFacts& facts = connection_.facts();
  if (!facts.has_statistics) return true;
  if (listed_for_ != facts.schema_version) return false;
  const Lsn now = engine.vdl();
  if (now > current_at_ && !engine.AreUnchanged(pages_, current_at_, now)) return false;
  current_at_ = std::max(current_at_, now);
  return true;
}

void LoadedStatistics::Renew(SqlEngine& engine) {
  if (AreCurrent(engine)) return;
  VolumeFile& file = *connection_.volume_file();
  const Lsn now = engine.vdl();
  const Lsn position = file.position();
  std::vector<PageVersion> read;
  // The first query loads a new schema, whose pages are not to be watched.
  int rc = RunOwnQuery(connection_, "SELECT 1 FROM main.sqlite_stat1 LIMIT 0");
  file.reader().ListReads(&read);
  if (rc == SQLITE_OK) rc = RunOwnQuery(connection_, "SELECT count(stat) FROM main.sqlite_stat1");
  file.reader().ListReads(nullptr);
  file.SetPosition(position);
  if (rc == SQLITE_OK) {
    pages_.clear();
    for (const auto& [page, lsn] : read) {
      pages_.push_back(page);
      version_ = std::max(version_, lsn);
    }
    if (version_ > current_at_) connection_.ForgetSchema();
    current_at_ = std::max(current_at_, now);
  }
  connection_.RefreshFacts(Connection::AsOf::kLastRead);
  if (rc == SQLITE_OK) listed_for_ = connection_.facts().schema_version;
  file.TakeError().IgnoreError();
}

}  // namespace sextant::sql
