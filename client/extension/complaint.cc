// See complaint.h.
#include "client/extension/complaint.h"

#include <cstdio>
#include <mutex>

#include "client/extension/sqlite.h"
#include "common/base/text.h"

namespace sextant::extension {
namespace {

struct Last {
  std::mutex mutex;
  std::string text;
};
Last& GetLast() {
  static auto* const last = new Last;  // threads may outlive main()
  return *last;
}

}  // namespace

int Complain(int sqlite_code, const absl::Status& why) {
  const std::string text(View(why.message()));
  std::fprintf(stderr, "sextant: %s\n", text.c_str());
  sqlite3_log(sqlite_code, "sextant: %s", text.c_str());
  Last& last = GetLast();
  std::lock_guard lock(last.mutex);
  last.text = text;
  return sqlite_code;
}

std::string LastComplaint() {
  Last& last = GetLast();
  std::lock_guard lock(last.mutex);
  return last.text;
}

}  // namespace sextant::extension
