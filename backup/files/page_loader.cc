// See page_loader.h.
#include "backup/files/page_loader.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "backup/files/foreign_pages.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"
#include "common/raw/layout.h"
#include "common/run/clock.h"
#include "common/run/thread.h"

namespace sextant::backup {
namespace {

constexpr uint64_t kBytesAtOnce = 1 << 20;  // of one mini-transaction
// While one waits for its quorum, others are read, sent and compared.
constexpr int kLoaders = 4;
// The volume takes pages faster than disks do, and says so.
constexpr client::VolumeOptions kPatient{
    .patience = absl::Minutes(2), .append_timeout = absl::Minutes(1), .is_physical = true};

}  // namespace

absl::Status CheckIsUnused(const client::Page& first) {
  if (page::IsBlank(first.bytes)) return absl::OkStatus();
  if (raw::IsRawHeader(first.bytes)) {
    return absl::FailedPreconditionError(
        "the volume is raw already, and an import or restore needs one that was never written: "
        "create the database or cluster without `--engine raw`. A copy of a raw volume makes it "
        "raw");
  }
  return absl::FailedPreconditionError(
      "the volume already holds a database, and an import needs an empty volume: create a new "
      "cluster with `sextant cluster up --dir NEW` (without --preset), or load the tables with "
      "`.restore FILE` in `sextant sql`");
}

PageLoader::PageLoader(const std::string& address) : volume_({address}, kPatient) {}

absl::StatusOr<client::Page> PageLoader::Begin() {
  ASSIGN_OR_RETURN(client::Page first, volume_.ReadPage(0));
  RETURN_IF_ERROR(CheckIsUnused(first));
  guards_.push_back({.page = 0, .base_lsn = first.lsn});
  return first;
}

absl::Status PageLoader::Claim(const client::Page& before, ImportClaim claim) {
  // A new number stops an earlier import that still runs.
  std::string note =
      Text(kImportNote, claim == ImportClaim::kSqlPages ? kOnlySqlPages : "", run::Random64());
  note.resize(before.bytes.size());
  const absl::Status appended =
      Append({{.page = kImportNotePage, .image = note, .base_lsn = before.lsn}});
  // The page decides, because the answer may have been lost on the way.
  ASSIGN_OR_RETURN(const client::Page claimed, volume_.ReadPage(kImportNotePage));
  if (claimed.bytes != note) {
    return appended.ok() ? absl::AbortedError("another import has begun meanwhile") : appended;
  }
  guards_.push_back({.page = kImportNotePage, .base_lsn = claimed.lsn});
  return absl::OkStatus();
}

absl::Status PageLoader::Append(std::vector<client::PageEdit> edits) {
  edits.insert(edits.begin(), guards_.begin(), guards_.end());
  return volume_.Append(std::move(edits)).status();
}

absl::Status PageLoader::Load(uint64_t first, uint64_t end, uint32_t page_bytes,
                              const ReadEdits& read, const Progress& progress) {
  const uint64_t step = std::max<uint64_t>(1, kBytesAtOnce / page_bytes);
  std::mutex mutex;  // of the next three
  absl::Status status;
  uint64_t next = first;
  uint64_t loaded = first;
  const auto load = [&] {
    std::unique_lock lock(mutex);
    while (status.ok() && next < end) {
      const uint64_t from = std::exchange(next, next + step);
      const uint64_t count = std::min(step, end - from);
      lock.unlock();
      absl::StatusOr<std::vector<client::PageEdit>> edits = read(from, count);
      const absl::Status appended = edits.ok() ? Append(*std::move(edits)) : edits.status();
      lock.lock();
      status.Update(appended);
      loaded += count;
      if (progress && status.ok()) progress(loaded * page_bytes, end * page_bytes);
    }
  };
  std::vector<run::Thread> loaders;
  for (int i = 0; i < kLoaders; ++i) loaders.emplace_back("import", load);
  for (run::Thread& loader : loaders) loader.join();
  return status;
}

absl::StatusOr<Lsn> PageLoader::Finish(const std::vector<std::string>& images) {
  std::vector<client::PageEdit> edits = guards_;
  for (size_t i = 0; i < edits.size(); ++i) edits[i].image = images[i];
  const absl::StatusOr<uint64_t> lsn = volume_.Append(std::move(edits));
  if (lsn.ok()) return Lsn(*lsn);
  // Its answer may have been lost on the way.
  Lsn last;
  for (size_t i = 0; i < guards_.size(); ++i) {
    const absl::StatusOr<client::Page> now = volume_.ReadPage(guards_[i].page);
    if (!now.ok() || now->bytes != images[i]) return lsn.status();
    last = std::max(last, Lsn(now->lsn));
  }
  return last;
}

absl::Status MarkIncomplete(const std::string& writer) {
  PageLoader loader(writer);
  RETURN_IF_ERROR(loader.Begin().status());
  ASSIGN_OR_RETURN(const client::Page before, loader.volume().ReadPage(kImportNotePage));
  if (ClaimOf(before.bytes) != ImportClaim::kNone) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto now, loader.volume().Hold());
  RETURN_IF_ERROR(CheckOnlyDatabase(&loader.volume(), *now));
  return loader.Claim(before, ImportClaim::kSqlPages);
}

absl::Status FinishEmpty(const std::string& writer) {
  PageLoader loader(writer);
  ASSIGN_OR_RETURN(const client::Page note, loader.volume().ReadPage(kImportNotePage));
  const ImportClaim claim = ClaimOf(note.bytes);
  if (claim == ImportClaim::kNone) return absl::OkStatus();
  if (claim == ImportClaim::kAllPages) return absl::FailedPreconditionError(kImportIsUnfinished);
  return loader.Append({{.page = kImportNotePage,
                         .image = std::string(note.bytes.size(), '\0'),
                         .base_lsn = note.lsn}});
}

absl::Status CheckIsComplete(const std::vector<std::string>& nodes, Lsn at) {
  if (at == Lsn()) return absl::OkStatus();
  client::Volume volume(nodes, {.is_physical = true});
  ASSIGN_OR_RETURN(const auto point, volume.Hold({.lsn = at.value()}));
  ASSIGN_OR_RETURN(const client::Page note, volume.ReadPage(kImportNotePage, *point));
  if (ClaimOf(note.bytes) == ImportClaim::kNone) return absl::OkStatus();
  return absl::FailedPreconditionError(kImportIsUnfinished);
}

}  // namespace sextant::backup
