// See page_file.h.
#include "compute-node/pages/page_file.h"

#include <sys/uio.h>

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/base/text.h"
#include "common/rpc/logging.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {
namespace {

constexpr int kThreads = 4;
constexpr size_t kMaxWaitingReads = 1024;
// Of the queue. As much again may be in the hands of the thread that writes.
constexpr size_t kMaxQueuedBytes = 4 << 20;

// Empty unless the operating system has all of it in memory, and the file system can tell.
std::string ReadIfCached(const file::File& file, uint64_t offset, size_t size) {
  std::string bytes(size, '\0');
  const iovec into{bytes.data(), size};
  const ssize_t got = ::preadv2(file.fd(), &into, 1, static_cast<off_t>(offset), RWF_NOWAIT);
  return got == static_cast<ssize_t>(size) ? bytes : std::string();
}

}  // namespace

PageFile::PageFile(file::File file, const PageFileOptions& options)
    : file_(std::move(file)), options_(options), pool_("page-file", kThreads, kMaxWaitingReads) {}

PageFile::PageFile(PageFile* former) : PageFile(std::move(former->file_), former->options_) {
  std::lock_guard lock(former->mutex_);
  SEXTANT_CHECK(former->is_stopped_);
  is_suspended_ = former->is_suspended_ = true;
  page_bytes_ = former->page_bytes_;
  entries_.swap(former->entries_);
  slots_.swap(former->slots_);
  free_slots_.swap(former->free_slots_);
  queue_.swap(former->queue_);
}

void PageFile::Resume() {
  std::lock_guard lock(mutex_);
  is_suspended_ = false;
}

void PageFile::Put(PageNo page, PageRef image) {
  std::lock_guard lock(mutex_);
  if (is_suspended_) return;
  if (page_bytes_ == 0) page_bytes_ = image->bytes.size();
  SEXTANT_CHECK(image->bytes.size() == page_bytes_);
  if (const auto entry = entries_.find(page); entry != entries_.end()) {
    SEXTANT_CHECK(entry->second.lsn == image->lsn)
        << "the page file has missed a change of page " << page;
    return;
  }
  if (options_.bytes < page_bytes_ || queue_.size() * page_bytes_ >= kMaxQueuedBytes) return;
  const Lsn lsn = image->lsn;
  entries_.emplace(page, Entry{.lsn = lsn, .unwritten = std::move(image)});
  queue_.push_back(page);
  if (queue_.size() < options_.batch_pages || std::exchange(is_writing_, true)) return;
  pool_.Post([this] { WriteQueued(); });
}

void PageFile::Forget(PageNo page) {
  std::lock_guard lock(mutex_);
  if (const auto entry = entries_.find(page); entry != entries_.end()) Erase(entry);
}

void PageFile::Clear() {
  Entries dropped;  // A commit needs the lock, so these are freed without it.
  std::lock_guard lock(mutex_);
  if (is_suspended_) {  // No write is under way, so all slots are free.
    dropped.swap(entries_);
    slots_.clear();
    free_slots_.clear();
    queue_.clear();
    page_bytes_ = 0;
  }
  for (auto entry = entries_.begin(); entry != entries_.end();) Erase(entry++);
}

PageRef PageFile::Get(PageNo page, Lsn at) { return Read(page, at, Wait::kNo); }

bool PageFile::Load(PageNo page, Lsn at, std::function<void(PageRef)> done) {
  std::lock_guard lock(mutex_);
  if (is_stopped_ || Find(page, at) == entries_.end()) return false;
  return pool_.TryPost(
      [this, page, at, done = std::move(done)] { done(Read(page, at, Wait::kForDisk)); });
}

void PageFile::Stop() {
  {
    std::lock_guard lock(mutex_);
    is_stopped_ = true;
  }
  pool_.Stop();
}

PageFileCounters PageFile::counters() const {
  std::lock_guard lock(mutex_);
  PageFileCounters counters = counters_;
  counters.bytes = (slots_.size() - free_slots_.size()) * page_bytes_;
  return counters;
}

PageRef PageFile::Read(PageNo page, Lsn at, Wait wait) {
  std::unique_lock lock(mutex_);
  auto found = Find(page, at);
  if (found == entries_.end()) return nullptr;
  found->second.was_used = true;
  const Entry entry = found->second;
  if (entry.unwritten != nullptr) {
    ++counters_.hits;
    return entry.unwritten;
  }
  const size_t size = page_bytes_;
  lock.unlock();
  const uint64_t offset = uint64_t{entry.slot} * size;
  absl::StatusOr<std::string> bytes =
      wait == Wait::kNo ? ReadIfCached(file_, offset, size) : file_.ReadAt(offset, size);
  if (wait == Wait::kNo && bytes->empty()) return nullptr;
  if (bytes.ok() && Crc32c(*bytes) != entry.crc) {
    bytes = absl::DataLossError(Text("page ", page, " does not match its checksum"));
  }
  lock.lock();
  // Otherwise another page may have been written to the slot meanwhile.
  found = entries_.find(page);
  const bool is_same = found != entries_.end() && found->second.lsn == entry.lsn &&
                       found->second.unwritten == nullptr && found->second.slot == entry.slot;
  if (!is_same) return nullptr;
  if (!bytes.ok()) {
    NoteError(bytes.status());
    Erase(found);
    return nullptr;
  }
  ++counters_.hits;
  lock.unlock();
  return std::make_shared<const page::PageImage>(page::PageImage{entry.lsn, *std::move(bytes)});
}

void PageFile::WriteQueued() {
  std::unique_lock lock(mutex_);
  while (queue_.size() >= options_.batch_pages) {
    for (const PageNo page : std::exchange(queue_, {})) Write(page, lock);
  }
  is_writing_ = false;
}

void PageFile::Write(PageNo page, std::unique_lock<std::mutex>& lock) {
  auto entry = entries_.find(page);
  if (entry == entries_.end() || entry->second.unwritten == nullptr) return;
  const PageRef image = entry->second.unwritten;
  const uint32_t slot = TakeSlot();
  slots_[slot] = page;
  lock.unlock();
  const uint32_t crc = Crc32c(image->bytes);
  const absl::Status written = file_.WriteAt(uint64_t{slot} * image->bytes.size(), image->bytes);
  lock.lock();
  entry = entries_.find(page);
  const bool is_wanted = entry != entries_.end() && entry->second.unwritten == image;
  if (is_wanted && written.ok()) {
    entry->second = {.lsn = image->lsn, .slot = slot, .crc = crc};
    ++counters_.writes;
    return;
  }
  if (is_wanted) Erase(entry);
  if (!written.ok()) NoteError(written);
  free_slots_.push_back(slot);
}

PageFile::Entries::iterator PageFile::Find(PageNo page, Lsn at) {
  const auto entry = entries_.find(page);
  return !is_suspended_ && entry != entries_.end() && entry->second.lsn <= at ? entry
                                                                              : entries_.end();
}

void PageFile::Erase(Entries::iterator entry) {
  if (entry->second.unwritten == nullptr) free_slots_.push_back(entry->second.slot);
  entries_.erase(entry);
}

// One thread writes at a time, so each slot that is not free belongs to an entry.
uint32_t PageFile::TakeSlot() {
  const uint64_t most = std::min<uint64_t>(options_.bytes / page_bytes_, UINT32_MAX);
  if (free_slots_.empty() && slots_.size() < most) {
    slots_.emplace_back();
    return static_cast<uint32_t>(slots_.size() - 1);
  }
  // Bounded, because readers wait for the lock.
  for (int second_chances = 256; free_slots_.empty(); --second_chances) {
    hand_ = (hand_ + 1) % slots_.size();
    const auto entry = entries_.find(slots_[hand_]);
    SEXTANT_CHECK(entry != entries_.end() && entry->second.slot == hand_);
    if (!std::exchange(entry->second.was_used, false) || second_chances == 0) Erase(entry);
  }
  const uint32_t slot = free_slots_.back();
  free_slots_.pop_back();
  return slot;
}

void PageFile::NoteError(const absl::Status& error) {
  if (counters_.errors++ > 0) return;
  spdlog::warn("the page file has failed; pages that it lacks come from the storage nodes{}",
               rpc::Fields("folder", options_.folder, "error", error));
}

}  // namespace sextant::compute
