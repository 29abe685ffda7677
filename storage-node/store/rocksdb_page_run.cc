// RocksDbStore: runs of pages, which are written as finished tables. See rocksdb_store_impl.h.
//
// Such a table needs no memtable and no flush. If it overlaps no other one, RocksDB puts it into
// the last level, where no compaction has to touch it.
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"
#include "rocksdb/sst_file_writer.h"
#include "storage-node/store/rocksdb_options.h"
#include "storage-node/store/rocksdb_store_impl.h"
#include "storage-node/store/store_codec.h"

namespace sextant::storage {
namespace {

// A compaction makes tables of this size, and the space for rewriting one is planned accordingly.
constexpr uint64_t kRunTableBytes = 64ull << 20;
// With less room, versions go through the memtable, for which DiskRoom keeps exact accounts.
constexpr uint64_t kRoomForRuns = 1ull << 30;

}  // namespace

class RocksDbStore::TableRun final : public PageRun {
 public:
  TableRun(RocksDbStore* store, SegmentId segment, size_t draft)
      : store_(*store), segment_(segment), draft_(draft), drops_(store->DropsOf(segment)) {}
  ~TableRun() override {
    table_.reset();
    store_.RemoveDraft(draft_);
    store_.is_draft_taken_[draft_] = false;
  }

  absl::Status Add(PageNo page, const page::PageImage& image) override {
    if (table_ == nullptr) RETURN_IF_ERROR(Open());
    if (page::IsBlank(image.bytes)) store_.reclaimer_->PageErased(segment_, page, image);
    value_.assign(EncodePageCrc(segment_, page, image)).append(image.bytes);
    RETURN_IF_ERROR(Drafted(table_->Put(PageKey(segment_, page, image.lsn), value_)));
    return table_->FileSize() >= kRunTableBytes ? Finish() : absl::OkStatus();
  }

  absl::Status Finish() override {
    if (table_ == nullptr) return absl::OkStatus();
    RETURN_IF_ERROR(Drafted(std::exchange(table_, nullptr)->Finish()));
    const rocksdb::Status verified =
        VerifyTable(store_.db_->GetOptions(store_.family(kPages)), store_.DraftPath(draft_));
    if (!verified.ok()) {
      return absl::CancelledError(
          Text("a new table cannot be read back from the disk: ", verified.ToString()));
    }
    // RocksDB before 7.10 can put tables of level 0 in the wrong order if one is ingested beside
    // older entries of the memtable.
    RETURN_IF_ERROR(store_.FlushPages());
    store_.dropper_->AwaitSegment(segment_);
    const std::lock_guard lock(store_.drops_mutex_);
    if (store_.drops_[segment_] != drops_) return absl::NotFoundError("the segment was dropped");
    rocksdb::Status status = Ingest(/*links=*/true);
    // RocksDB does not copy after EPERM, which Linux gives on a file system without hard links.
    if (status.ToString().find("while link file") != std::string::npos)
      status = Ingest(/*links=*/false);
    // RocksDB reads older tables to choose a level.
    if (IsDamage(status)) store_.repair_mark_->SetVerify();
    return store_.Written(status, "add a table of page versions");
  }

 private:
  rocksdb::Status Ingest(bool links) {
    rocksdb::IngestExternalFileOptions how;
    how.move_files = links;
    how.write_global_seqno = false;
    return store_.db_->IngestExternalFile(store_.family(kPages), {store_.DraftPath(draft_)}, how);
  }

  absl::Status Open() {
    RETURN_IF_ERROR(store_.error());
    if (store_.RoomLeft() < kRunTableBytes) return absl::ResourceExhaustedError("the disk is full");
    // A draft that is left may be a second name of a table that counts, and must not be
    // overwritten.
    const rocksdb::Status removed = store_.RemoveDraft(draft_);
    RETURN_IF_ERROR(Drafted(removed));
    const rocksdb::Options options = store_.db_->GetOptions(store_.family(kPages));
    table_ = std::make_unique<rocksdb::SstFileWriter>(rocksdb::EnvOptions(options), options,
                                                      store_.family(kPages),
                                                      /*invalidate_page_cache=*/false);
    return Drafted(table_->Open(store_.DraftPath(draft_)));
  }

  // Nothing counts on a draft, so a full disk only ends the run.
  absl::Status Drafted(const rocksdb::Status& status) {
    constexpr char kDoing[] = "write a table of page versions";
    const absl::Status error = FromRocks(status, kDoing);
    if (absl::IsAborted(error)) return absl::ResourceExhaustedError(error.message());
    return store_.Written(status, kDoing);
  }

  RocksDbStore& store_;
  const SegmentId segment_;
  const size_t draft_;
  const uint64_t drops_;  // of the segment, when the run began
  std::unique_ptr<rocksdb::SstFileWriter> table_;
  std::string value_;  // kept for its memory
};

std::unique_ptr<PageRun> RocksDbStore::BeginPageRun(SegmentId segment) {
  if (RoomLeft() < kRoomForRuns) return nullptr;
  for (size_t draft = 0; draft < is_draft_taken_.size(); ++draft) {
    if (!is_draft_taken_[draft].exchange(true)) {
      return std::make_unique<TableRun>(this, segment, draft);
    }
  }
  return nullptr;
}

uint64_t RocksDbStore::DropsOf(SegmentId segment) {
  const std::lock_guard lock(drops_mutex_);
  return drops_[segment];
}

// RocksDB leaves alone the files of its folder whose names it does not know.
std::string RocksDbStore::DraftPath(size_t draft) const {
  return Text(directory_.store_path(), "/pages.draft", draft == 0 ? "" : Text(draft + 1));
}

rocksdb::Status RocksDbStore::RemoveDraft(size_t draft) const {
  const rocksdb::Status status = db_->GetEnv()->DeleteFile(DraftPath(draft));
  return status.IsPathNotFound() ? rocksdb::Status::OK() : status;
}

}  // namespace sextant::storage
