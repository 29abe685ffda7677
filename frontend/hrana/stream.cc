// See stream.h.
#include "frontend/hrana/stream.h"

#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::hrana {
namespace {

constexpr size_t kStoredEntryBytes = 80;  // of the map, for each text

}  // namespace

absl::Status Stream::Store(int32_t id, std::string sql) {
  if (stored_.count(id) > 0) {
    return absl::AlreadyExistsError(Text("sql_id ", id, " is in use: close it first"));
  }
  if (stored_bytes_ + sql.size() > kMaxStoredBytes) {
    return absl::ResourceExhaustedError(
        Text("a stream stores at most ", kMaxStoredBytes, " bytes of SQL: send the text itself"));
  }
  RETURN_IF_ERROR(memory_.Grow(kStoredEntryBytes + sql.size()));
  stored_bytes_ += sql.size();
  stored_.emplace(id, std::move(sql));
  return absl::OkStatus();
}

void Stream::Forget(int32_t id) {
  const auto found = stored_.find(id);
  if (found == stored_.end()) return;
  memory_.Set(memory_.bytes() - kStoredEntryBytes - found->second.size());
  stored_bytes_ -= found->second.size();
  stored_.erase(found);
}

absl::Status Stream::Resolve(SqlText* text) const {
  if (!text->id.has_value()) return absl::OkStatus();
  const auto found = stored_.find(*text->id);
  if (found == stored_.end()) {
    return absl::NotFoundError(Text("no SQL is stored as sql_id ", *text->id));
  }
  text->sql = found->second;
  return absl::OkStatus();
}

}  // namespace sextant::hrana
