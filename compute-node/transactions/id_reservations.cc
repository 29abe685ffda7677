// See id_reservations.h.
#include "compute-node/transactions/id_reservations.h"

#include <algorithm>

#include "common/base/check.h"

namespace sextant::sql {

std::optional<int64_t> IdReservations::Reserve(LockOwner owner, const IdRequest& request) {
  SEXTANT_CHECK(request.count > 0);
  Table& table = tables_[request.table];
  const bool has_other_owners = table.owners.size() > table.owners.count(owner);
  const bool sees_all_ids = request.has_write_lock && !has_other_owners;
  const int64_t floor = sees_all_ids ? request.floor : std::max(request.floor, table.highest);
  if (floor > INT64_MAX - request.count) return std::nullopt;
  table.highest = std::max(table.highest, floor + request.count);
  table.owners.insert(owner);
  return floor + 1;
}

void IdReservations::Return(const std::string& table, int64_t first, int64_t last) {
  SEXTANT_CHECK(first <= last);
  const auto found = tables_.find(table);
  if (found != tables_.end() && found->second.highest == last) found->second.highest = first - 1;
}

void IdReservations::NoteInserted(const std::string& table, int64_t id) {
  int64_t& highest = tables_[table].highest;
  highest = std::max(highest, id);
}

void IdReservations::Release(LockOwner owner) {
  for (auto& [name, table] : tables_) table.owners.erase(owner);
}

}  // namespace sextant::sql
