// The consumers for which a database keeps its log. Each is a row of the table of settings, with a
// JSON object as its value, so earlier releases pass over it. Core.
//
// Only requests that manage users may write that table. `sextant consumer` writes the limits, and
// the writer the position.
#pragma once

#include <cstdint>
#include <string>
#include <variant>

#include "common/base/ids.h"
#include "common/log/lsn.h"
#include "sql/request/value.h"

namespace sextant::sql {

// ?1: the name. ?2: for how many seconds. ?3: within how many bytes. ?4: the volume. A position
// in another volume is dropped.
inline constexpr char kAddConsumer[] =
    "INSERT INTO main.sqlite_sextant_settings "
    "VALUES('consumer:' || ?1, json_object('keep_s', ?2, 'max_bytes', ?3, 'volume', ?4)) "
    "ON CONFLICT DO UPDATE SET value = CASE value ->> 'volume' "
    "WHEN ?4 THEN json_patch(value, excluded.value) ELSE excluded.value END";
// The consumer of a branch stays at one commit. ?2: bytes. ?3: the volume. ?4: the LSN.
inline constexpr char kAddBranchHold[] =
    "INSERT INTO main.sqlite_sextant_settings VALUES('consumer:' || ?1, json_object("
    "'keep_s', 100 * 365 * 86400, 'max_bytes', ?2, 'volume', ?3, 'unconfirmed', ?4, 'sent', ?4)) "
    "ON CONFLICT DO UPDATE SET value = excluded.value";
inline constexpr char kRemoveConsumer[] =
    "DELETE FROM main.sqlite_sextant_settings WHERE name = 'consumer:' || ?1";

// ?2: the volume, which release 0.5.0 did not store with the limits. ?3 and ?4: LSNs.
inline constexpr char kStoreConsumerPosition[] =
    "UPDATE main.sqlite_sextant_settings "
    "SET value = json_set(value, '$.volume', ?2, '$.unconfirmed', ?3, '$.sent', ?4) "
    "WHERE name = 'consumer:' || ?1";
inline constexpr char kSelectConsumers[] =
    "SELECT substr(name, 10), value ->> 'keep_s', value ->> 'max_bytes', value ->> 'volume', "
    "value ->> 'unconfirmed', value ->> 'sent' FROM main.sqlite_sextant_settings "
    "WHERE name GLOB 'consumer:*' AND json_valid(value)";

// A value that is not stored is 0.
struct StoredConsumer {
  std::string name;
  uint64_t keep_seconds = 0, max_bytes = 0;
  VolumeId volume;
  Lsn unconfirmed, sent;
};

// Takes a row of kSelectConsumers.
inline StoredConsumer ConsumerOfRow(const Row& row) {
  const auto at = [&row](size_t column) -> uint64_t {
    const auto* const number = std::get_if<int64_t>(&row[column]);
    return number != nullptr ? *number : 0;
  };
  return {ToText(row[0]), at(1), at(2), VolumeId(at(3)), Lsn(at(4)), Lsn(at(5))};
}

}  // namespace sextant::sql
