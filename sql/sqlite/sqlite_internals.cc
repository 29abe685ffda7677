// See sqlite_internals.h.
#include "sql/sqlite/sqlite_internals.h"

#include <dlfcn.h>

#include <cstdint>

namespace sextant::sql::functions {
namespace {

// How SQLite's FuncDef and sqlite3_context begin.
struct FunctionHead {
  int8_t arguments;
  uint32_t flags;
  void* user_data;
  FunctionHead* next;
  Scalar scalar;
};
struct ContextHead {
  sqlite3_value* result;
};

using FindFunction = FunctionHead* (*)(sqlite3*, const char* name, int arguments, uint8_t encoding,
                                       uint8_t creates);

}  // namespace

Scalar FindBuiltin(sqlite3* db, const char* name) {
  const int version = sqlite3_libversion_number();
  if (version < 3040000 || version >= 3046000) return nullptr;
  static const auto find =
      reinterpret_cast<FindFunction>(dlsym(RTLD_DEFAULT, "sqlite3FindFunction"));
  const FunctionHead* const found = find == nullptr ? nullptr : find(db, name, -1, SQLITE_UTF8, 0);
  return found != nullptr && found->arguments == -1 ? found->scalar : nullptr;
}

sqlite3_value* ResultOf(sqlite3_context* context) {
  return reinterpret_cast<ContextHead*>(context)->result;
}

}  // namespace sextant::sql::functions
