// See replay.h.
#include "backup/restore/replay.h"

#include <algorithm>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "backup/archive/numbered_page.h"
#include "backup/files/foreign_page_finder.h"
#include "backup/files/sparse_file.h"
#include "backup/restore/database_warning.h"
#include "backup/restore/ordered_fetch.h"
#include "backup/restore/rival_log.h"
#include "backup/store/scratch_file.h"
#include "common/base/message_parts.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/delta.h"

namespace sextant::backup {
namespace {

constexpr size_t kAhead = 4;

using TakePiece = std::function<absl::Status(uint64_t first, std::string_view pages)>;

absl::Status VisitNumbered(std::string_view pages, uint32_t page_bytes, const TakePiece& take) {
  uint64_t number = 0;
  for (std::string_view page; GetNumberedPage(&pages, page_bytes, &number, &page);) {
    RETURN_IF_ERROR(take(number, page));
  }
  return absl::OkStatus();
}

// Calls `take` with the first page's number and the pages of each chunk, verified. The pages of a
// sparse snapshot come one by one.
absl::Status VisitPieces(const Archive& archive, const PageIndex& index, const Pace& pace,
                         const TakePiece& take) {
  std::vector<std::string> names;
  for (const PageChunk& chunk : index.chunks) names.push_back(chunk.name);
  OrderedFetch chunks(archive, std::move(names), kAhead);
  for (size_t i = 0; i < index.chunks.size(); ++i) {
    ASSIGN_OR_RETURN(const std::string pages, chunks.Next());
    const bool is_sound =
        (index.is_sparse || pages.size() == index.PagesIn(i) * index.page_bytes) &&
        DigestOf(pages) == index.chunks[i].digest;
    if (!is_sound) {
      return absl::DataLossError(Text(archive.PathOf(index.chunks[i].name),
                                      " does not hold the pages that its snapshot lists"));
    }
    RETURN_IF_ERROR(index.is_sparse ? VisitNumbered(pages, index.page_bytes, take)
                                    : take(i * index.pages_in_chunk, pages));
    RETURN_IF_ERROR(pace(pages.size()));
  }
  return absl::OkStatus();
}

absl::Status Splice(Lsn lsn, std::string_view relation, Lsn expected, Lsn found) {
  return absl::DataLossError(Text("the archive mixes two histories of the volume: LSN ", lsn, " ",
                                  relation, " LSN ", expected,
                                  ", but the log before it leads to LSN ", found,
                                  ". A forced promotion or a copy of the cluster wrote to it. "
                                  "Restore a point before the histories diverge with --as-of"));
}

}  // namespace

absl::Status LoadPages(const Archive& archive, const PageIndex& index, RestoredFile* file,
                       const Pace& pace) {
  return VisitPieces(archive, index, pace, [file](uint64_t first, std::string_view pages) {
    return file->Write(first, pages);
  });
}

absl::StatusOr<std::optional<uint64_t>> FirstDifference(const Archive& archive,
                                                        const PageIndex& index,
                                                        const RestoredFile& file,
                                                        const Pace& pace) {
  if (index.is_sparse) {
    SparseComparison comparison(file);
    RETURN_IF_ERROR(VisitPieces(archive, index, pace, [&](uint64_t number, std::string_view page) {
      return comparison.Take(number, page);
    }));
    return comparison.first_difference();
  }
  std::optional<uint64_t> differs;
  RETURN_IF_ERROR(VisitPieces(
      archive, index, pace, [&](uint64_t first, std::string_view pages) -> absl::Status {
        if (differs) return absl::OkStatus();
        ASSIGN_OR_RETURN(const std::string here, file.Read(first, pages.size() / index.page_bytes));
        const auto at = std::mismatch(here.begin(), here.end(), pages.begin()).first;
        if (at != here.end()) {
          differs = first + static_cast<uint64_t>(at - here.begin()) / index.page_bytes;
        }
        return absl::OkStatus();
      }));
  return differs;
}

// The pages that a chunk of the log changes: written once for all its commits.
class Replay::Changes {
 public:
  Changes(RestoredFile* file, PageLsns* written)
      : file_(*file), written_(*written), zeros_(file->page_bytes(), '\0') {}

  // A change of bytes fits only the version of the page that it was made on.
  absl::Status CheckLink(const log::RecordHeader& header, Lsn snapshot) const {
    if (header.is_full_image || header.prev_page_lsn == Lsn()) return absl::OkStatus();
    const uint64_t page = header.page.value();
    const PageLsns& versions = lsns_.contains(page) ? lsns_ : written_;
    const auto found = versions.find(page);
    const Lsn version = found != versions.end() ? found->second : snapshot;
    if (std::max(header.prev_page_lsn, snapshot) == version) return absl::OkStatus();
    return Splice(header.lsn, Text("changes page ", page, " as of"), header.prev_page_lsn, version);
  }
  absl::Status Apply(const log::RecordView& record) {
    const uint64_t page = record.header.page.value();
    lsns_[page] = record.header.lsn;
    auto [it, is_new] = pages_.try_emplace(page);
    if (record.header.is_full_image && record.payload.empty()) {
      std::string().swap(it->second);
      return absl::OkStatus();
    }
    if (is_new && !record.header.is_full_image) {
      ASSIGN_OR_RETURN(it->second, file_.Read(page, 1));
    }
    it->second.resize(file_.page_bytes());
    return page::ApplyPayload(record.payload, record.header.is_full_image, &it->second);
  }
  const std::string* Find(PageNo page) const {
    const auto found = pages_.find(page.value());
    return found != pages_.end() ? &OrZeros(found->second) : nullptr;
  }
  absl::Status Write() {
    for (const auto& [page, bytes] : pages_) RETURN_IF_ERROR(file_.Write(page, OrZeros(bytes)));
    for (const auto& [page, lsn] : lsns_) written_[page] = lsn;
    return absl::OkStatus();
  }

 private:
  const std::string& OrZeros(const std::string& page) const { return page.empty() ? zeros_ : page; }

  RestoredFile& file_;
  PageLsns& written_;
  const std::string zeros_;
  PageLsns lsns_;
  // A freed page is empty, because one chunk can free a hundred thousand.
  absl::flat_hash_map<uint64_t, std::string> pages_;
};

absl::StatusOr<bool> Replay::Apply(const LoggedCommit& commit, const RestorePoint& moment,
                                   Changes* changes) {
  if (commit.lsn <= lsn_) return true;                       // chunks may overlap
  if (piece_ && commit.lsn > piece_->through) return false;  // the rest is of a branch
  if (moment.lsn != Lsn() && commit.lsn > moment.lsn) return false;
  if (commit.lsn > span_.through) return false;
  const int64_t limit_us = commit.lsn <= span_.after ? INT64_MAX : moment.time_us;
  if (moment.time_us != 0 && !limit_.Admits(commit, piece_->epoch, limit_us)) return false;
  const Lsn previous = commit.records.front().header.prev_volume_lsn;
  if (previous > lsn_) {
    return absl::DataLossError(
        Text("the log between LSN ", lsn_, " and LSN ", previous, " is missing"));
  }
  if (previous < lsn_) return Splice(commit.lsn, "follows", previous, lsn_);
  for (const log::RecordView& record : commit.records) {
    const log::RecordHeader& header = record.header;
    const bool has_base = header.is_full_image || header.page.value() < pages_ ||
                          header.prev_page_lsn == Lsn() || header.prev_page_lsn > snapshot_.lsn;
    if (!has_base) {
      return absl::DataLossError(Text("page ", header.page, " is not in the snapshot as of LSN ",
                                      snapshot_.lsn, ", and LSN ", header.lsn, " changes it"));
    }
    RETURN_IF_ERROR(changes->CheckLink(header, snapshot_.lsn));
  }
  unwritten_ = changes;
  const bool is_wanted = !watch_ || watch_(commit);
  unwritten_ = nullptr;
  if (!is_wanted) return false;
  for (const log::RecordView& record : commit.records) RETURN_IF_ERROR(changes->Apply(record));
  lsn_ = commit.lsn;
  return true;
}

absl::StatusOr<std::string> Replay::ReadPage(PageNo page) const {
  const std::string* const changed = unwritten_ != nullptr ? unwritten_->Find(page) : nullptr;
  return changed != nullptr ? *changed : file_.Read(page.value(), 1);
}

absl::Status Replay::Run(const std::vector<LogChunk>& log, const RestorePoint& moment,
                         const Pace& pace) {
  ASSIGN_OR_RETURN(span_, SpanOf(archive_.catalog(), moment));
  std::vector<std::string> names;
  for (const LogChunk& chunk : log) names.push_back(NameOf(chunk));
  OrderedFetch chunks(archive_, std::move(names), kAhead);
  for (const LogChunk& chunk : log) {
    piece_ = chunk;
    const Lsn lsn = lsn_;
    const TimeLimit limit = limit_;
    ASSIGN_OR_RETURN(const std::string bytes, chunks.Next());
    ASSIGN_OR_RETURN(const LogRun run, DecodeLogRun(bytes));
    Changes changes(&file_, &page_lsns_);
    const absl::Status read = VisitCommits(archive_.volume(), run, [&](const LoggedCommit& commit) {
      return Apply(commit, moment, &changes);
    });
    if (!read.ok()) {
      lsn_ = lsn;
      limit_ = limit;
      return ErrorAbout(archive_.PathOf(NameOf(chunk)), read);
    }
    RETURN_IF_ERROR(changes.Write());
    RETURN_IF_ERROR(pace(chunk.bytes));
  }
  return absl::OkStatus();
}

absl::Status Replay::Follow(const std::function<std::vector<LogChunk>()>& list,
                            const RestorePoint& moment, const Pace& pace) {
  std::vector<LogChunk> log = list();
  while (true) {
    std::erase_if(log, [this](const LogChunk& chunk) { return chunk.through <= lsn_; });
    const absl::Status followed = Run(log, moment, pace);
    if (!absl::IsDataLoss(followed)) return followed;
    log = list();
    const bool is_still_there = std::ranges::find(log, *piece_) != log.end();
    if (is_still_there || log.empty()) return followed;
  }
}

std::vector<LogChunk> ListAgain(const SnapshotId& snapshot, const RestorePoint& moment,
                                Archive* archive) {
  if (!archive->Refresh().ok()) return {};
  const absl::StatusOr<std::vector<Route>> routes = RoutesTo(archive->catalog(), moment);
  if (!routes.ok()) return {};
  for (const Route& route : *routes) {
    if (route.snapshot.id == snapshot) return route.log;
  }
  return {};
}

namespace {

// Returns the commit that the file then shows.
absl::StatusOr<Lsn> Follow(const Route& route, const RestorePoint& moment, RestoredFile* file,
                           const PageIndex& index, const Progress& progress,
                           const AroundReplay& around, Archive* archive) {
  uint64_t done = 0, of = index.bytes();
  for (const LogChunk& chunk : route.log) of += chunk.bytes;
  const Pace pace = [&](uint64_t bytes) {
    done += bytes;
    if (progress) progress(std::min(done, of), of);
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(file->Clear());
  RETURN_IF_ERROR(LoadPages(*archive, index, file, pace));
  Replay replay(*archive, route.snapshot.id, index, file);
  bool is_listed = true;
  const auto list = [&] {
    return std::exchange(is_listed, false) ? route.log
                                           : ListAgain(route.snapshot.id, moment, archive);
  };
  const auto run = [&]() -> absl::Status {
    RETURN_IF_ERROR(replay.Follow(list, moment, pace));
    RETURN_IF_ERROR(CheckNoRivalLog(*archive, route.log, route.snapshot.id.lsn, replay.lsn()));
    return replay.CheckTime();
  };
  RETURN_IF_ERROR(around ? around(&replay, route.snapshot.id, run) : run());
  return replay.lsn();
}

absl::StatusOr<CopiedDatabase> WriteSparseFile(const RestoredFile& pages, Lsn lsn,
                                               const file::File& to, const Progress& progress) {
  RETURN_IF_ERROR(to.Truncate(0));
  uint64_t size = 0;
  const auto append = [&](std::string_view piece) {
    return to.WriteAt(std::exchange(size, size + piece.size()), piece);
  };
  SparseWriter writer(pages.page_bytes(), append, progress);
  for (auto number = pages.NextUsed(0); number; number = pages.NextUsed(*number + 1)) {
    ASSIGN_OR_RETURN(const std::string page, pages.Read(*number, 1));
    RETURN_IF_ERROR(writer.Add(*number, page));
  }
  return writer.Finish(lsn);
}

absl::StatusOr<CopiedDatabase> RestoreAlong(const Route& route, const RestorePoint& moment,
                                            const file::File& to, const Progress& progress,
                                            const AroundReplay& around, Archive* archive) {
  ASSIGN_OR_RETURN(const PageIndex index, archive->GetIndex(route.snapshot.id));
  if (index.is_sparse) {
    ASSIGN_OR_RETURN(const file::AtomicFile scratch, CreateScratchFile(to.path() + ".pages"));
    RestoredFile file(scratch.partial(), index.page_bytes, /*is_sparse=*/true);
    ASSIGN_OR_RETURN(const Lsn lsn,
                     Follow(route, moment, &file, index, progress, nullptr, archive));
    return WriteSparseFile(file, lsn, to, progress);
  }
  RestoredFile file(to, index.page_bytes);
  ASSIGN_OR_RETURN(const Lsn lsn, Follow(route, moment, &file, index, progress, around, archive));
  ASSIGN_OR_RETURN(const std::string note, file.Read(kImportNotePage, 1));
  if (ClaimOf(note) != ImportClaim::kNone) {
    return absl::FailedPreconditionError(
        "an import into the database had not finished at that point: choose another with --as-of");
  }
  ASSIGN_OR_RETURN(const uint64_t pages, file.Finish());
  return CopiedDatabase{index.page_bytes, pages, lsn};
}

// A listing is not atomic. One that overlaps the writer's work can show a hole that never existed.
absl::StatusOr<std::vector<Route>> FindRoutes(const RestorePoint& moment, Archive* archive) {
  constexpr int kListings = 3;
  for (int listing = 1;; ++listing) {
    absl::StatusOr<std::vector<Route>> routes = RoutesTo(archive->catalog(), moment);
    if (const absl::Status known = archive->CheckCurrent(); !known.ok()) routes = known;
    if (routes.ok() || listing == kListings) return routes;
    RETURN_IF_ERROR(archive->Reopen());
  }
}

}  // namespace

absl::StatusOr<RestoredDatabase> RestoreDatabase(Archive* archive, const RestorePoint& moment,
                                                 const file::File& to, const Progress& progress,
                                                 const AroundReplay& around) {
  ASSIGN_OR_RETURN(const std::vector<Route> routes, FindRoutes(moment, archive));
  absl::Status trouble;
  for (const Route& route : routes) {
    const absl::StatusOr<CopiedDatabase> restored =
        RestoreAlong(route, moment, to, progress, around, archive);
    if (restored.ok()) {
      return RestoredDatabase{.database = *restored,
                              .is_verified = route.snapshot.is_verified,
                              .warning = WarningOf(*archive, route.snapshot)};
    }
    // A snapshot that is encrypted with another key is no way for this one.
    const bool is_way_closed =
        absl::IsDataLoss(restored.status()) || absl::IsFailedPrecondition(restored.status());
    if (!is_way_closed) return restored.status();
    if (trouble.ok()) trouble = restored.status();
  }
  return trouble;
}

}  // namespace sextant::backup
