// MtrAppender: mini-transactions given as byte ranges, for engines that do not hold pages
// themselves.
//
// Takes the write lock, reads the pages that the edits touch as of head(), applies the edits and
// appends. Pages that are not cached are fetched before the write lock is asked for, so that a miss
// does not hold up other writers. Nothing blocks.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "compute-node/volume/write_lock.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::compute {

struct PageEdit {
  struct Range {
    uint32_t offset = 0;
    std::string bytes;
  };
  PageNo page;
  // The whole page, or else `ranges`, applied in order.
  bool is_image = false;
  std::string image;
  std::vector<Range> ranges;
  // The page must still be of this version, or nothing is appended.
  std::optional<Lsn> base_lsn;
};

class MtrAppender {
 public:
  // Called once, with the commit LSN: appended, not yet durable, and gathered with others until
  // the volume's WhenDurable is called (WriterVolume::AppendGathered). An error: nothing was
  // appended.
  // INVALID_ARGUMENT: no edits, a page twice, a range outside its page, an image of another size.
  // ABORTED: a page is not of its base_lsn any more.
  using Appended = std::function<void(absl::StatusOr<Lsn>)>;

  // Both outlive the appender and every append under way.
  MtrAppender(WriterVolume* volume, WriteLock* write_lock)
      : volume_(*volume), write_lock_(*write_lock) {}

  // `timeout`: for the write lock, and for each page. `appended` runs inside the call, on a
  // transport's or the write lock's thread.
  void Append(std::vector<PageEdit> edits, absl::Duration timeout, Appended appended);

 private:
  WriterVolume& volume_;
  WriteLock& write_lock_;
};

}  // namespace sextant::compute
