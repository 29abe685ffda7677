// See extension.h.
#include "client/extension/extension.h"

#include <utility>

#include "client/extension/complaint.h"
#include "client/extension/sqlite.h"
#include "common/base/text.h"
#include "sql/sqlite/collations.h"

SQLITE_EXTENSION_INIT1

namespace sextant::extension {
namespace {

void LastError(sqlite3_context* context, int, sqlite3_value**) {
  const std::string text = LastComplaint();
  if (text.empty()) return;  // NULL
  sqlite3_result_text(context, text.data(), static_cast<int>(text.size()), SQLITE_TRANSIENT);
}

int AddFunctions(sqlite3* db) {
  if (const int rc = sql::DefineCollations(db); rc != SQLITE_OK) return rc;
  return sqlite3_create_function(db, "sextant_error", 0, SQLITE_UTF8 | SQLITE_INNOCUOUS, nullptr,
                                 LastError, nullptr, nullptr);
}

// SQLite calls it for each connection that is opened from now on: the one place where an error of
// opening can be told in words.
int ConnectionOpened(sqlite3* db, char** message, const sqlite3_api_routines*) {
  if (const absl::Status error = ErrorOf(db); !error.ok()) {
    *message = sqlite3_mprintf("%s", std::string(View(error.message())).c_str());
    return SQLITE_CANTOPEN;
  }
  return AddFunctions(db);
}

}  // namespace

int Load(sqlite3* db, char** message, const sqlite3_api_routines* api, Opener opener) {
  SQLITE_EXTENSION_INIT2(api);
  (void)api;  // of no use where SQLite is linked
  if (sqlite3_libversion_number() < 3031000) {
    *message =
        sqlite3_mprintf("sextant requires SQLite 3.31 or later, this is %s", sqlite3_libversion());
    return SQLITE_ERROR;
  }
  if (const int rc = RegisterVfs(std::move(opener)); rc != SQLITE_OK) return rc;
  const int rc = sqlite3_auto_extension(reinterpret_cast<void (*)()>(ConnectionOpened));
  if (rc != SQLITE_OK) return rc;
  if (const int added = AddFunctions(db); added != SQLITE_OK) return added;
  // The VFS is used long after this connection is closed.
  return SQLITE_OK_LOAD_PERMANENTLY;
}

}  // namespace sextant::extension
