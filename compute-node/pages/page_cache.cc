// See page_cache.h: routes pages to shards.
#include "compute-node/pages/page_cache.h"

#include "absl/hash/hash.h"
#include "common/base/check.h"
#include "common/base/text.h"
#include "common/file/scratch.h"
#include "common/rpc/logging.h"
#include "compute-node/pages/page_cache_shard.h"
#include "compute-node/pages/page_file.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

void Raise(std::atomic<uint64_t>* mark, Lsn lsn) {
  uint64_t seen = mark->load(std::memory_order_relaxed);
  while (seen < lsn.value() && !mark->compare_exchange_weak(seen, lsn.value())) {
  }
}

std::unique_ptr<PageFile> OpenPageFile(const PageFileOptions& options) {
  if (options.bytes == 0) return nullptr;
  absl::StatusOr<file::File> file = file::OpenScratch(options.folder);
  if (file.ok()) return std::make_unique<PageFile>(*std::move(file), options);
  spdlog::warn("running without a page file{}", rpc::Fields("error", file.status()));
  return nullptr;
}

}  // namespace

PageCache::PageCache(uint64_t max_bytes, int shards, size_t remembered_changes,
                     const PageFileOptions& file)
    : file_(OpenPageFile(file)) {
  SEXTANT_CHECK(shards > 0);
  for (int i = 0; i < shards; ++i) {
    shards_.push_back(std::make_unique<PageCacheShard>(max_bytes / shards,
                                                       remembered_changes / shards, file_.get()));
  }
}

PageCache::~PageCache() { StopLoads(); }

PageCacheShard& PageCache::ShardOf(PageNo page) const {
  // A shard's own table tells keys apart by the low bits of the same hash.
  return *shards_[(absl::Hash<PageNo>()(page) >> 32) % shards_.size()];
}

PageRef PageCache::Get(PageNo page, Lsn at) {
  PageRef image = ShardOf(page).Get(page, at);
  if (image != nullptr || file_ == nullptr) return image;
  return Restore(page, file_->Get(page, at), at);
}

bool PageCache::Load(PageNo page, Lsn at, std::function<void(PageRef)> done) {
  if (file_ == nullptr) return false;
  return file_->Load(page, at, [this, page, at, done = std::move(done)](PageRef image) {
    done(Restore(page, std::move(image), at));
  });
}

void PageCache::StopLoads() {
  if (file_ != nullptr) file_->Stop();
}

// Every change through `at` had come by before the file was asked, so its answer is as good as a
// segment's.
PageRef PageCache::Restore(PageNo page, PageRef image, Lsn at) {
  if (image == nullptr) return nullptr;
  return InsertRead(page, std::move(image), at).value_or(nullptr);
}

void PageCache::Begin(Lsn vdl) {
  for (const auto& shard : shards_) shard->Begin(vdl);
}

bool PageCache::Has(PageNo page, Lsn at) const { return ShardOf(page).Has(page, at); }

PageRef PageCache::Head(PageNo page) const { return ShardOf(page).Head(page); }

void PageCache::Publish(PageNo page, PageRef image) {
  ShardOf(page).Publish(page, std::move(image), Lsn(vdl_), Lsn(horizon_));
}

absl::StatusOr<PageCache::Applied> PageCache::Apply(const page::PageChange& change, Lsn lsn,
                                                    bool is_notice) {
  PageCacheShard& shard = ShardOf(change.page);
  const PageRef head = shard.NoteChange(change.page, lsn);
  if (head == nullptr) return Applied::kNotCached;
  if (is_notice) {
    shard.EndHead(change.page, lsn);
    return Applied::kInvalidated;
  }
  auto image = std::make_shared<page::PageImage>();
  image->lsn = lsn;
  absl::Status fits = absl::OkStatus();
  if (head->lsn != change.base_lsn) {
    fits = absl::DataLossError(Text("page ", change.page, " is cached at lsn ", head->lsn,
                                    ", but lsn ", lsn, " is based on lsn ", change.base_lsn));
  } else {
    image->bytes = head->bytes;
    fits = page::ApplyPayload(change.payload, change.is_full_image, &image->bytes);
  }
  if (!fits.ok()) {
    shard.EndHead(change.page, lsn);
    return fits;
  }
  shard.Publish(change.page, std::move(image), Lsn(vdl_), Lsn(horizon_));
  return Applied::kApplied;
}

void PageCache::Missed(Lsn known_through, Lsn missed_through) {
  for (const auto& shard : shards_) shard->Missed(known_through, missed_through);
  if (file_ != nullptr) file_->Clear();  // last: until here a shard could evict a head
}

absl::StatusOr<PageRef> PageCache::InsertRead(PageNo page, PageRef image, Lsn read_point,
                                              PageUse use) {
  return ShardOf(page).InsertRead(page, std::move(image), read_point, Lsn(vdl_), use);
}

void PageCache::Advance(Lsn vdl, Lsn horizon) {
  Raise(&vdl_, vdl);
  Raise(&horizon_, horizon);
}

PageCacheCounters PageCache::counters() const {
  PageCacheCounters counters;
  for (const auto& shard : shards_) shard->AddTo(&counters);
  if (file_ != nullptr) counters.file = file_->counters();
  return counters;
}

}  // namespace sextant::compute
