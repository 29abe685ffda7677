// See raw_volume.h.
#include "backup/files/raw_volume.h"

#include <sqlite3.h>

#include <memory>

#include "backup/files/foreign_pages.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/raw/layout.h"
#include "sql/sqlite/page_one.h"

namespace sextant::backup {
namespace {

// The one page of a SQLite database without tables.
absl::StatusOr<std::string> EmptyDatabase(uint32_t page_bytes) {
  sqlite3* opened = nullptr;
  sqlite3_open(":memory:", &opened);
  const std::unique_ptr<sqlite3, int (*)(sqlite3*)> database(opened, sqlite3_close);
  const std::string create = Text("PRAGMA page_size = ", page_bytes, "; PRAGMA user_version = 0");
  sqlite3_exec(opened, create.c_str(), nullptr, nullptr, nullptr);
  sqlite3_int64 size = 0;
  const std::unique_ptr<unsigned char, void (*)(void*)> bytes(
      sqlite3_serialize(opened, "main", &size, 0), sqlite3_free);
  if (bytes == nullptr || size != page_bytes) {
    return absl::InternalError(Text("SQLite made no empty database: ", sqlite3_errmsg(opened)));
  }
  std::string page(reinterpret_cast<const char*>(bytes.get()), page_bytes);
  sql::ZeroChangeCounter(page.data());
  return page;
}

}  // namespace

absl::Status MakeRawVolume(const std::vector<std::string>& endpoints) {
  client::Volume volume(endpoints, {.is_physical = true});
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, volume.Facts());
  if (facts.is_raw) return absl::OkStatus();
  bool is_written = false;
  RETURN_IF_ERROR(VisitWritten(&volume, 0, facts.page_count, [&](uint64_t, const client::Page&) {
    is_written = true;
    return false;
  }));
  if (is_written) {
    return absl::FailedPreconditionError(
        "this database has data, and only a new one can become a raw volume");
  }
  ASSIGN_OR_RETURN(std::string header, EmptyDatabase(facts.page_bytes));
  raw::MarkAsRaw(&header);
  return volume.Append({{.page = raw::kHeaderPage.value(), .image = header, .base_lsn = 0}})
      .status();
}

}  // namespace sextant::backup
