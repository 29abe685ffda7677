// See page_cache.h: routes pages to shards.
#include "compute-node/pages/page_cache.h"

#include <algorithm>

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
                     const PageFileOptions& file, PageCache* former)
    : file_(former != nullptr ? former->TakeFile() : nullptr) {
  constexpr uint64_t kShardBytes = 32 << 20, kMaxShards = 1024;
  SEXTANT_CHECK(shards > 0);
  if (file_ == nullptr) file_ = OpenPageFile(file);
  if (shards > 1)
    shards = std::max(shards, static_cast<int>(std::min(max_bytes / kShardBytes, kMaxShards)));
  for (int i = 0; i < shards; ++i) {
    shards_.push_back(std::make_unique<PageCacheShard>(max_bytes, shards,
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

bool PageCache::Prepare(PageNo page, Lsn at, PageUse use) {
  if (use != PageUse::kOrdinary && Peek(page, at)) return true;
  // The counters describe the reads of clients.
  if (use != PageUse::kWarming && ShardOf(page).Get(page, at)) return true;
  return file_ != nullptr && Restore(page, file_->Get(page, at), at, use);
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
PageRef PageCache::Restore(PageNo page, PageRef image, Lsn at, PageUse use) {
  if (image == nullptr) return nullptr;
  return InsertRead(page, std::move(image), at, use).value_or(nullptr);
}

void PageCache::Begin(Lsn vdl) {
  for (const auto& shard : shards_) shard->Begin(vdl);
}

PageRef PageCache::Peek(PageNo page, Lsn at) const { return ShardOf(page).Peek(page, at); }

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

void PageCache::AddHotPages(size_t shard, std::vector<PageNo>* pages) const {
  shards_[shard]->AddHotPages(pages);
}

std::vector<std::pair<PageNo, PageRef>> PageCache::TakePages(size_t shard) {
  return shards_[shard]->TakePages();
}

PageCache::Offered PageCache::Offer(PageNo page, uint32_t round) {
  return ShardOf(page).Offer(page, round);
}

std::unique_ptr<PageFile> PageCache::TakeFile() {
  return file_ == nullptr || is_file_taken_.exchange(true)
             ? nullptr
             : std::make_unique<PageFile>(file_.get());
}

void PageCache::DropFile() { TakeFile(); }

void PageCache::ResumeFile(const absl::flat_hash_set<PageNo>* changed) {
  if (file_ == nullptr) return;
  if (changed == nullptr) {
    file_->Clear();
  } else {
    for (const PageNo page : *changed) file_->Forget(page);
  }
  file_->Resume();
}

PageCacheCounters PageCache::counters() const {
  PageCacheCounters counters;
  for (const auto& shard : shards_) shard->AddTo(&counters);
  if (file_ != nullptr) counters.file = file_->counters();
  return counters;
}

}  // namespace sextant::compute
