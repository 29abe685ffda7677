// The one function that sextant-client.so shows, for loader.c.
#include "client/extension/extension.h"
#include "client/extension/volume_source.h"

extern "C" __attribute__((visibility("default"))) int sextant_client_init(
    sqlite3* db, char** message, const sqlite3_api_routines* api) {
  return sextant::extension::Load(db, message, api, sextant::extension::OpenVolume);
}
