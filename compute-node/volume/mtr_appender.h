// MtrAppender: mini-transactions given as byte ranges, for engines that do not hold pages
// themselves.
//
// Takes the write lock once for as many mini-transactions of a batch as have their pages in memory,
// applies the edits to those pages, and appends. No page is waited for under the lock: a miss
// releases it, and fetches the missing pages of the rest of the batch too. Nothing blocks.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/page/edit_batch.h"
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

// The mini-transaction's own, or `otherwise` where it names none.
inline absl::Duration TimeoutOf(const page::EditBatch::Mtr& mtr, absl::Duration otherwise) {
  return mtr.timeout_ms == 0 ? otherwise : absl::Milliseconds(mtr.timeout_ms);
}

class MtrAppender {
 public:
  // Called once, with the commit LSN: appended, not yet durable, and gathered with others until
  // the volume's WhenDurable is called (WriterVolume::AppendGathered). An error: nothing was
  // appended.
  // INVALID_ARGUMENT: no edits, a page twice, a range outside its page, an image of another size.
  // ABORTED: a page is not of its base_lsn any more.
  using Appended = std::function<void(absl::StatusOr<Lsn>)>;

  // Called with the results of the next mini-transactions of a batch, each as for Appended, until
  // all have one. Calls do not overlap, and none is made under the write lock.
  using Progress = std::function<void(std::span<const absl::StatusOr<Lsn>>)>;

  // Both outlive the appender and every append under way.
  MtrAppender(WriterVolume* volume, WriteLock* write_lock)
      : volume_(*volume), write_lock_(*write_lock) {}

  // `timeout`: for the write lock, and for each page. `appended` runs inside the call, on a
  // transport's or the write lock's thread.
  void Append(const std::vector<PageEdit>& edits, absl::Duration timeout, Appended appended);
  // The same for each mini-transaction of `batch`, in order. One that fails does not stop the rest.
  // `timeout`: of those that name none.
  void AppendAll(std::shared_ptr<const page::EditBatch> batch, absl::Duration timeout,
                 Progress progress);
  // Starts to fetch the missing pages of a batch that has to wait for its turn.
  void Prefetch(const page::EditBatch& batch);

 private:
  WriterVolume& volume_;
  WriteLock& write_lock_;
};

}  // namespace sextant::compute
