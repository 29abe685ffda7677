// See empty_commit.h.
#include "compute-node/sql/empty_commit.h"

#include <string>
#include <utility>

#include "common/base/status.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {

absl::Status CommitNothing(compute::PageVolume* volume, compute::WriteLock* write_lock,
                           absl::Duration timeout) {
  ASSIGN_OR_RETURN(const compute::WriteLock::Guard guard, write_lock->AcquireBlocking(timeout));
  ASSIGN_OR_RETURN(const auto head, volume->OpenView(volume->head()));
  ASSIGN_OR_RETURN(compute::PageRef base, volume->ReadPage(*head, kPageOne));
  if (!IsSqliteDatabase(base->bytes)) return absl::OkStatus();
  // Every connection is shown a change counter of its own: the one in the volume tells nobody
  // anything.
  std::string after = base->bytes;
  const uint32_t counter = ReadBigEndian32(after.data() + kChangeCounterOffset);
  PatchChangeCounter(after.data(), 0, static_cast<uint32_t>(after.size()), counter == 0 ? 1 : 0);
  RETURN_IF_ERROR(volume->CheckAppend(after.size(), {kPageOne}));
  return volume->Append({{kPageOne, std::move(base), std::move(after)}}).status();
}

}  // namespace sextant::sql
