// The consumers for which a database keeps its log. Each is a row of the table of settings, with a
// JSON object as its value, so earlier releases pass over it. Core.
//
// Only requests that manage users may write that table. `sextant consumer` writes the limits, and
// the writer the position.
#pragma once

namespace sextant::sql {

// ?1: the name. ?2: for how many seconds. ?3: within how many bytes.
inline constexpr char kAddConsumer[] =
    "INSERT INTO main.sqlite_sextant_settings "
    "VALUES('consumer:' || ?1, json_object('keep_s', ?2, 'max_bytes', ?3)) "
    "ON CONFLICT DO UPDATE SET value = json_patch(value, excluded.value)";
// The consumer of a branch stays at one commit. ?2: bytes. ?3: the volume. ?4: the LSN.
inline constexpr char kAddBranchHold[] =
    "INSERT INTO main.sqlite_sextant_settings VALUES('consumer:' || ?1, json_object("
    "'keep_s', 100 * 365 * 86400, 'max_bytes', ?2, 'volume', ?3, 'unconfirmed', ?4, 'sent', ?4)) "
    "ON CONFLICT DO UPDATE SET value = excluded.value";
inline constexpr char kRemoveConsumer[] =
    "DELETE FROM main.sqlite_sextant_settings WHERE name = 'consumer:' || ?1";

// ?2: the volume, because a restore brings the positions of another one. ?3 and ?4: LSNs.
inline constexpr char kStoreConsumerPosition[] =
    "UPDATE main.sqlite_sextant_settings "
    "SET value = json_set(value, '$.volume', ?2, '$.unconfirmed', ?3, '$.sent', ?4) "
    "WHERE name = 'consumer:' || ?1";
inline constexpr char kSelectConsumers[] =
    "SELECT substr(name, 10), value ->> 'keep_s', value ->> 'max_bytes', value ->> 'volume', "
    "value ->> 'unconfirmed', value ->> 'sent' FROM main.sqlite_sextant_settings "
    "WHERE name GLOB 'consumer:*' AND json_valid(value)";

}  // namespace sextant::sql
