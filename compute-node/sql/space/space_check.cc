// See space_check.h.
#include "compute-node/sql/space/space_check.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "common/base/byte_size.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/scratch.h"
#include "common/run/poll.h"
#include "sql/sqlite/page_one.h"
#include "sql/sqlite/temp_file.h"

namespace sextant::sql {
namespace {

absl::Status CheckTempSpace(uint64_t bytes) {
  const std::string need =
      Text("the change needs at least ", SizeText(bytes), " of temporary space");
  if (!TempBudget().HasRoom(static_cast<int64_t>(bytes))) {
    return absl::ResourceExhaustedError(
        Text(need, ", in addition to the ", SizeText(TempBudget().used()),
             " in use: raise --sql-temp-space, which is ", FormatByteSize(TempBudget().limit())));
  }
  const char* const preferred = std::getenv("SQLITE_TMPDIR");
  const std::string folder = preferred != nullptr ? preferred : file::ScratchFolder();
  std::error_code error;
  const uint64_t available = std::filesystem::space(folder, error).available;
  if (error || available >= bytes) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      Text(need, ", but ", folder, " on the writer has ", SizeText(available),
           " free: free some space there, or set the node's TMPDIR to another folder"));
}

// A large change writes page one, and otherwise mostly the end of the database. The volume's last
// group stands for those that do not exist yet.
std::vector<PageNo> SampleWrittenPages(const SpaceNeed& need, uint64_t volume_pages) {
  constexpr uint64_t kSamples = 256;
  if (need.database_pages == 0) return {};
  const uint64_t span = std::min(need.written_pages, need.database_pages);
  std::vector<PageNo> pages = {kPageOne};
  for (uint64_t i = 1; i < kSamples; ++i) {
    pages.emplace_back(std::min(need.database_pages - span * i / kSamples, volume_pages) - 1);
  }
  return pages;
}

absl::Status CheckStorageSpace(const compute::PageVolume& volume, const SpaceNeed& need) {
  const uint64_t bytes = need.written_pages * volume.geometry().page_bytes;
  const absl::Status status =
      volume.CheckRoom(bytes, need.use, SampleWrittenPages(need, volume.geometry().PageCount()));
  if (!absl::IsResourceExhausted(status) || compute::IsRoomHeld(status)) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      Text("the storage nodes need space for at least two more copies of ", SizeText(bytes), "; ",
           View(status.message())));
}

absl::Status CheckVolumeLimit(const compute::PageVolume& volume, uint64_t pages) {
  const absl::Status status = volume.CheckAppend(0, {PageNo(pages - 1)});
  if (!absl::IsOutOfRange(status)) return absl::OkStatus();
  return absl::OutOfRangeError(Text("the change needs a volume of at least ",
                                    SizeText(pages * volume.geometry().page_bytes), "; ",
                                    View(status.message())));
}

}  // namespace

absl::Status CheckSpace(const compute::PageVolume& volume, const SpaceNeed& need) {
  if (need.temp_bytes > 0) RETURN_IF_ERROR(CheckTempSpace(need.temp_bytes));
  if (need.written_pages > 0) RETURN_IF_ERROR(CheckStorageSpace(volume, need));
  // This comes last, so that a refused change does not make the volume grow.
  return need.database_pages > 0 ? CheckVolumeLimit(volume, need.database_pages) : absl::OkStatus();
}

absl::Status ReserveSpace(compute::PageVolume& volume, const SpaceNeed& need) {
  RETURN_IF_ERROR(CheckSpace(volume, need));
  if (need.written_pages == 0) return absl::OkStatus();
  return AwaitRoom(volume, need.written_pages * volume.geometry().page_bytes, need.use,
                   SampleWrittenPages(need, volume.geometry().PageCount()));
}

absl::Status AwaitRoom(compute::PageVolume& volume, uint64_t bytes, compute::RoomUse use,
                       const std::vector<PageNo>& pages) {
  constexpr absl::Duration kTimeout = absl::Seconds(45), kPause = absl::Milliseconds(100);
  absl::Status status;
  run::PollUntil(kTimeout, kPause, [&] {
    status = volume.MakeRoom(bytes, use, pages);
    return !compute::IsRoomHeld(status);
  });
  return status;
}

}  // namespace sextant::sql
