// MtrAppender: mini-transactions given as byte ranges and records, for engines that do not hold
// pages themselves. Nothing blocks (batch_append.h).
#pragma once

#include <functional>
#include <memory>
#include <span>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/page/edit_batch.h"
#include "compute-node/records/log_space.h"
#include "compute-node/volume/write_lock.h"
#include "compute-node/volume/writer_volume.h"

namespace sextant::compute {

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
  // A record append fails as RecordLog::Append does.
  using Appended = std::function<void(absl::StatusOr<Lsn>)>;

  // Called with the results of the next mini-transactions of a batch, each as for Appended, until
  // all have one. Calls do not overlap, and none is made under the write lock.
  using Progress = std::function<void(std::span<const absl::StatusOr<Lsn>>)>;

  // Both outlive the appender and every append under way. `id` marks its records in the history
  // of a log. It is random, because a copy of a cluster's disks has the same volume and epochs.
  MtrAppender(WriterVolume* volume, WriteLock* write_lock, uint64_t id = 0)
      : volume_(*volume), write_lock_(*write_lock), id_(id) {}

  // Appends each mini-transaction of `batch`, in order. One that fails does not stop the rest.
  // `timeout`: for the write lock and for each page, of those that name none. `progress` runs
  // inside the call, on a transport's or the write lock's thread.
  void AppendAll(std::shared_ptr<const page::EditBatch> batch, absl::Duration timeout,
                 Progress progress);
  // Starts to fetch the missing pages of a batch that has to wait for its turn.
  void Prefetch(const page::EditBatch& batch);
  // Changes the record logs in one mini-transaction. `change` runs under the write lock, and again
  // after each page that it has missed; its last run counts.
  using LogChange = std::function<absl::Status(records::LogSpace*)>;
  void ChangeLogs(LogChange change, RoomUse use, absl::Duration timeout, Appended appended);

 private:
  WriterVolume& volume_;
  WriteLock& write_lock_;
  const uint64_t id_;
};

}  // namespace sextant::compute
