// See rival_log.h.
#include "backup/restore/rival_log.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "backup/archive/log_run.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::backup {
namespace {

struct RecordPrint {
  PageNo page;
  bool is_cpl = false;
  // Of a change of bytes. An archiver may store a whole page in its place.
  std::optional<uint32_t> checksum;

  bool Contradicts(const RecordPrint& other) const {
    return page != other.page || is_cpl != other.is_cpl ||
           (checksum && other.checksum && checksum != other.checksum);
  }
};
using RecordPrints = std::map<Lsn, RecordPrint>;

// Empty if the chunk is gone, damaged or has another key: then it contradicts nothing.
absl::StatusOr<RecordPrints> PrintsOf(const Archive& archive, const LogChunk& chunk) {
  RecordPrints prints;
  const auto read = [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const std::string bytes, archive.Get(NameOf(chunk)));
    ASSIGN_OR_RETURN(const LogRun run, DecodeLogRun(bytes));
    return VisitCommits(archive.volume(), run, [&](const LoggedCommit& commit) {
      for (const log::RecordView& record : commit.records) {
        RecordPrint& print = prints[record.header.lsn];
        print = {.page = record.header.page, .is_cpl = record.header.is_cpl};
        if (!record.header.is_full_image) print.checksum = Crc32c(record.payload);
      }
      return true;
    });
  };
  const absl::Status status = read();
  if (absl::IsDataLoss(status) || absl::IsFailedPrecondition(status)) return RecordPrints();
  RETURN_IF_ERROR(status);
  return prints;
}

bool IsDifferentIn(const RecordPrints& own, const RecordPrints& rival, Lsn after, Lsn through) {
  for (auto it = own.upper_bound(after); it != own.end() && it->first <= through; ++it) {
    const auto other = rival.find(it->first);
    if (other != rival.end() && it->second.Contradicts(other->second)) return true;
  }
  return false;
}

}  // namespace

absl::Status CheckNoRivalLog(const Archive& archive, const std::vector<LogChunk>& log, Lsn after,
                             Lsn through) {
  if (std::ranges::all_of(log, &LogChunk::tag)) return absl::OkStatus();
  const ArchiveCatalog catalog = archive.catalog();
  for (const LogChunk& chunk : log) {
    if (chunk.tag != 0) continue;
    std::optional<RecordPrints> own;
    for (const LogChunk& other : catalog.log) {
      const Lsn from = std::max({after, chunk.after, other.after});
      const Lsn to = std::min({through, chunk.through, other.through});
      if (other.timeline() != chunk.timeline() || from >= to || other == chunk) continue;
      if (!own) {
        ASSIGN_OR_RETURN(own, PrintsOf(archive, chunk));
      }
      ASSIGN_OR_RETURN(const RecordPrints rival, PrintsOf(archive, other));
      if (!IsDifferentIn(*own, rival, from, to)) continue;
      return absl::DataLossError(
          Text("the archive mixes two histories of the volume: two writers of epoch ", chunk.epoch,
               " have archived different commits after LSN ", from,
               ". Two forced promotions or a copy of the cluster wrote to it. `--as-of ", from,
               "` restores the state before that"));
    }
  }
  return absl::OkStatus();
}

}  // namespace sextant::backup
