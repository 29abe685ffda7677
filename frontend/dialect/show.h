// SHOW and DESCRIBE, as queries of the catalog. Each form of MySQL is answered, or refused by name.
#pragma once

#include "frontend/dialect/cursor.h"
#include "frontend/dialect/schema.h"
#include "frontend/dialect/translate.h"

namespace sextant::mysql {

// The cursor is at SHOW, or at DESCRIBE or one of its other names. `schema` is null in a frontend.
Plan TranslateShow(Cursor& cursor, Schema* schema);

}  // namespace sextant::mysql
