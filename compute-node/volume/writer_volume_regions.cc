// WriterVolume and other regions: what they need to keep this volume's log, and keeping theirs.
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "compute-node/volume/effects.h"
#include "compute-node/volume/writer_volume.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {

absl::Status WriterVolume::CheckWrites() const {
  RETURN_IF_ERROR(CheckOpen());
  if (!options_.recovery.adoption) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "this region keeps the log of another one, which writes: ask its writer");
}

absl::StatusOr<protocol::VolumeClaim> WriterVolume::Claim() {
  RETURN_IF_ERROR(CheckOpen());
  std::lock_guard lock(mutex_);
  return protocol::VolumeClaim{.descriptor = {recovered_->descriptor.volume, writer_->geometry()},
                               .epoch = recovered_->epoch,
                               .writer = recovered_->writer,
                               .truncations = recovered_->truncations,
                               .vdl = writer_->vdl(),
                               .tails = *writer_->DurableTails()};
}

void WriterVolume::WhenMustReopen(std::function<void()> tell) {
  std::lock_guard lock(mutex_);
  tell_must_reopen_ = std::move(tell);
}

bool WriterVolume::IsCopyDoubtful() const {
  std::lock_guard lock(mutex_);
  return recovered_ && recovered_->is_doubtful;
}

absl::Status WriterVolume::AppendCopy(Lsn first_lsn, std::vector<page::PageChange>* changes) {
  RETURN_IF_ERROR(CheckOpen());
  std::vector<PageNo> pages;
  uint64_t bytes = 0;
  for (const page::PageChange& change : *changes) {
    pages.push_back(change.page);
    bytes += change.payload.size() + kRecordOverheadBytes;
  }
  Effects effects(this);
  {
    std::lock_guard lock(mutex_);
    if (is_shut_down_) return absl::UnavailableError("this node is shutting down");
    if (first_lsn < writer_->next_lsn()) {
      return absl::InvalidArgumentError(
          Text("lsn ", first_lsn, " comes again: lsn ", writer_->next_lsn(), " is next"));
    }
    writer_->SkipTo(first_lsn);
    RETURN_IF_ERROR(writer_->CheckAppend(bytes, pages));
    const Lsn prev_lsn = writer_->head();
    const Writer::Appended appended = writer_->Append(*changes);
    for (size_t i = 0; i < changes->size(); ++i) {
      const auto fits = cache_.Apply((*changes)[i], appended.first_lsn + i, /*is_notice=*/false);
      if (fits.ok()) continue;
      spdlog::error("a copied page is read anew{}", rpc::Fields("error", fits.status()));
    }
    const protocol::DurableStep time = TimeOfCopy(appended.commit_lsn, changes->back());
    Appended({prev_lsn, appended.first_lsn, appended.commit_lsn, std::move(*changes)}, time);
    Settle(&effects);
  }
  effects.Run();
  return absl::OkStatus();
}

}  // namespace sextant::compute
