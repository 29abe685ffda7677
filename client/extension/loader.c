// sextant.so, which SQLite loads: it loads the extension itself, sextant-client.so, which lies
// beside it.
//
// SQLite shows every symbol of what it loads, and of the libraries behind that, to all others in
// the process. Those behind this file are libc's alone; gRPC, protobuf and Abseil come with the
// second one, which keeps them to itself: a process that has others of its own keeps using those.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <sqlite3ext.h>
#include <string.h>
SQLITE_EXTENSION_INIT1

typedef int (*Entry)(sqlite3*, char**, const sqlite3_api_routines*);

// RTLD_DEEPBIND: nor do they use what others in the process show. Sanitizers cannot live with it.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define DEEP_BIND 0
#else
#define DEEP_BIND RTLD_DEEPBIND
#endif

__attribute__((visibility("default"))) int sqlite3_sextant_init(sqlite3* db, char** message,
                                                                const sqlite3_api_routines* api) {
  SQLITE_EXTENSION_INIT2(api);
  Dl_info self;
  if (dladdr((void*)sqlite3_sextant_init, &self) == 0) return SQLITE_ERROR;
  const char* slash = strrchr(self.dli_fname, '/');
  const int folder_bytes = slash == NULL ? 0 : (int)(slash - self.dli_fname) + 1;
  char* path = sqlite3_mprintf("%.*ssextant-client.so", folder_bytes, self.dli_fname);
  if (path == NULL) return SQLITE_NOMEM;
  void* library = dlopen(path, RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE | DEEP_BIND);
  sqlite3_free(path);
  Entry entry = library == NULL ? NULL : (Entry)dlsym(library, "sextant_client_init");
  if (entry != NULL) return entry(db, message, api);
  *message = sqlite3_mprintf("%s", dlerror());
  return SQLITE_ERROR;
}
