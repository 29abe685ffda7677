// See read_holds.h.
#include "compute-node/service/read_holds.h"

#include "common/base/text.h"

namespace sextant::server {
namespace {

constexpr int kMostShown = 10;

}  // namespace

void AddReadHolds(const sql::SqlExecutor& sql, const compute::ServedVolume& volume,
                  v1::ComputeStatus* out) {
  for (const sql::SnapshotHold& hold : sql.SnapshotHolds()) {
    const compute::HeldLog::Held held = volume.HeldAbove(hold.read_point);
    if (held.age <= absl::ZeroDuration() || out->read_holds_size() >= kMostShown) return;
    v1::ReadHold* row = out->add_read_holds();
    row->set_client(hold.client);
    row->set_statement(hold.statement);
    row->set_is_running(hold.is_running);
    row->set_read_point(hold.read_point.value());
    row->set_seconds(absl::ToDoubleSeconds(held.age));
    row->set_held_bytes(held.bytes);
  }
}

std::string NameReadHolds(const sql::SqlExecutor& sql, const compute::ServedVolume& volume) {
  v1::ComputeStatus status;
  AddReadHolds(sql, volume, &status);
  std::string names;
  for (const v1::ReadHold& hold : status.read_holds()) {
    names += Text(names.empty() ? "" : ", ", hold.client(), " (", hold.statement(), ")");
  }
  return names;
}

}  // namespace sextant::server
