// Lets REPLACE and INSERT IGNORE in a trigger keep their meaning, as they do in MySQL.
//
// SQLite overrides them with the conflict clause of the statement that fires the trigger, so under
// UPDATE IGNORE a REPLACE would silently do nothing. Safeguards in plain SQL prevent that:
// - Before a REPLACE, a DELETE removes the rows that it would meet. Behind it, a check fails the
//   statement if a row was still left out.
// - An INSERT IGNORE gets ON CONFLICT DO NOTHING, which nothing overrides.
// - An upsert names the keys that it tries first. That is a safeguard too, so it can be taken out.
#pragma once

#include <string>
#include <string_view>

#include "frontend/dialect/cursor.h"
#include "frontend/dialect/schema.h"

namespace sextant::mysql {

// Translates one statement of a trigger's body, with its semicolon. `schema` may be null. Sets
// `warning` if the statement has a clause that cannot be kept.
std::string TriggerStepSql(Cursor& cursor, Schema* schema, std::string* warning);

// A definition as releases without safeguards translate it.
std::string WithoutSafeguards(std::string_view sql);
// The same, but only for the keys of upserts.
std::string WithoutUpsertKeys(std::string_view sql);

}  // namespace sextant::mysql
