// ColdDatabase: SQL on a ColdVolume.
#pragma once

#include <gtest/gtest.h>

#include <string>

#include "tests/scout/cold_volume.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::sql {

struct ColdDatabase {
  ColdDatabase(uint32_t page_bytes, size_t cache_pages, bool scouts)
      : volume(page_bytes, cache_pages),
        // SQLite's own cache would hide reads.
        executor(&volume, &write_lock,
                 {.threads = 2,
                  .default_timeout = absl::Minutes(5),
                  .watch = &watch,
                  .connection = {.cache_kib = 1, .scouts = scouts}}) {}

  void Load(const std::string& script) { EXPECT_EQ(client.Script(script).message(), "") << script; }
  ColdVolume::Traffic RunCold(Statement statement) {
    volume.EmptyCache();
    EXPECT_EQ(client.Run(Request{.statements = {std::move(statement)}}).message(), "");
    return volume.EmptyCache();
  }

  ColdVolume volume;
  compute::WriteLock write_lock;
  StatementWatch watch;
  SqlExecutor executor;
  SqlClient client{executor};
};

}  // namespace sextant::sql
