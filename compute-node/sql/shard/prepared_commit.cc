// See prepared_commit.h.
#include "compute-node/sql/shard/prepared_commit.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "compute-node/sql/guards/raw_rules.h"
#include "compute-node/sql/staging/staging_area.h"
#include "sql/sqlite/page_one.h"
#include "sql/sqlite/prepare_pointer.h"

namespace sextant::sql {
namespace {

constexpr uint32_t kRecordVersion = 1;
constexpr uint64_t kRedoOverheadBytes = 24;       // of one record, about
constexpr uint32_t kMostErasedBytes = 256 << 10;  // far more than the first shard map takes

// The changes of a commit are made on this, because they may put the pointer to a schema note
// there.
std::string WithoutPointer(std::string page_one) {
  return page_one.replace(PreparePointer::kOffset, PreparePointer::kBytes, PreparePointer::kBytes,
                          '\0');
}

// The page with SQLite's lock byte holds the archive's setting.
std::vector<PageNo> PagesOf(const PreparePointer& pointer, uint32_t page_bytes) {
  constexpr uint64_t kLockByte = 1 << 30;
  std::vector<PageNo> pages;
  for (uint64_t page = pointer.first_page; pages.size() * page_bytes < pointer.bytes; ++page) {
    if (page != kLockByte / page_bytes) pages.emplace_back(page);
  }
  return pages;
}

std::string EncodeRecord(const PreparedCommit& commit) {
  std::string out;
  PutFixed32(&out, kRecordVersion);
  PutFixed64(&out, static_cast<uint64_t>(commit.promise.id));
  PutFixed32(&out, commit.promise.home.value());
  PutFixed64(&out, commit.home_volume.value());
  PutFixed32(&out, commit.shard.value());
  PutFixed64(&out, commit.volume.value());
  for (const page::PageChange& change : commit.changes) {
    PutVarint(&out, change.page.value());
    PutVarint(&out, change.payload.size() << 1 | (change.is_full_image ? 1 : 0));
    out += change.payload;
  }
  return out;
}

absl::StatusOr<PreparedCommit> DecodeRecord(std::string_view in) {
  const absl::Status malformed = absl::DataLossError("the prepared commit is malformed");
  uint32_t version = 0;
  if (!GetFixed32(&in, &version)) return malformed;
  if (version != kRecordVersion) {
    return absl::UnimplementedError(
        Text("the prepared commit has format ", version, ": run the release that wrote it"));
  }
  uint64_t id = 0, home_volume = 0, volume = 0;
  uint32_t home = 0, own = 0;
  if (!GetFixed64(&in, &id) || !GetFixed32(&in, &home) || !GetFixed64(&in, &home_volume) ||
      !GetFixed32(&in, &own) || !GetFixed64(&in, &volume)) {
    return malformed;
  }
  PreparedCommit commit{.promise = {static_cast<shard::CommitId>(id), shard::ShardNumber(home)},
                        .home_volume = VolumeId(home_volume),
                        .shard = shard::ShardNumber(own),
                        .volume = VolumeId(volume)};
  while (!in.empty()) {
    uint64_t page = 0;
    uint64_t size = 0;
    std::string_view payload;
    if (!GetVarint(&in, &page) || !GetVarint(&in, &size) || !GetBytes(&in, size >> 1, &payload)) {
      return malformed;
    }
    commit.changes.push_back({PageNo(page), Lsn(), (size & 1) != 0, std::string(payload)});
  }
  return commit;
}

absl::StatusOr<std::vector<compute::PageWrite>> ReadBases(compute::PageVolume& volume,
                                                          const compute::ReadView& head,
                                                          const std::vector<PageNo>& pages) {
  if (pages.size() > 1) volume.Prefetch(head, pages);
  std::vector<compute::PageWrite> writes;
  for (const PageNo page : pages) {
    ASSIGN_OR_RETURN(const compute::PageRef base, volume.ReadPage(head, page));
    writes.push_back({page, base, base->bytes});
  }
  return writes;
}

// After an aborted first split, the database is no shard, and its growth would take the record for
// pages of another engine (growth_guard.h). So a small record is erased with its abort.
absl::StatusOr<std::vector<compute::PageWrite>> ErasureOfRecord(compute::PageVolume& volume,
                                                                const compute::ReadView& head,
                                                                std::string_view page_one) {
  std::vector<compute::PageWrite> writes;
  const std::optional<PreparePointer> pointer = PreparePointerIn(page_one);
  if (!pointer.has_value() || pointer->bytes > kMostErasedBytes) return writes;
  const std::vector<PageNo> numbers = PagesOf(*pointer, volume.geometry().page_bytes);
  if (numbers.empty() || !volume.geometry().Contains(numbers.back()) ||
      !volume.CheckAppend(2 * (numbers.size() + 1) * page_one.size(), numbers).ok()) {
    return writes;
  }
  ASSIGN_OR_RETURN(writes, ReadBases(volume, head, numbers));
  std::string record;
  for (compute::PageWrite& write : writes) {
    record += std::exchange(write.after, std::string(page_one.size(), '\0'));
  }
  record.resize(pointer->bytes);
  if (Crc32c(record) != pointer->crc) writes.clear();  // a copy has only the pointer
  return writes;
}

}  // namespace

absl::StatusOr<Lsn> AppendPrepare(compute::PageVolume& volume,
                                  const std::vector<compute::PageWrite>& writes,
                                  PreparedCommit* commit) {
  const uint32_t page_bytes = volume.geometry().page_bytes;
  ASSIGN_OR_RETURN(const auto head, volume.OpenView(volume.head()));
  ASSIGN_OR_RETURN(const compute::PageRef page_one, volume.ReadPage(*head, kPageOne));
  RETURN_IF_ERROR(CheckIsNotRaw(page_one->bytes, "commit across shards"));
  const bool is_new = !IsSqliteDatabase(page_one->bytes);
  if (is_new && (writes.empty() || writes[0].page != kPageOne)) {
    return absl::InvalidArgumentError("this shard has no database yet: store the shard map first");
  }
  uint64_t end = DatabasePages(page_one->bytes);
  commit->changes.clear();
  for (const compute::PageWrite& write : writes) {
    page::Diff diff = write.page != kPageOne ? page::DiffPages(write.base->bytes, write.after)
                      : is_new               ? page::Diff{true, write.after}
                               : page::DiffPages(WithoutPointer(write.base->bytes), write.after);
    commit->changes.push_back({write.page, Lsn(), diff.is_full_image, std::move(diff.payload)});
    end = std::max(end, write.page.value() + 1);
    if (write.page == kPageOne) end = std::max(end, DatabasePages(write.after));
  }
  const std::string record = EncodeRecord(*commit);
  const PreparePointer pointer{static_cast<uint32_t>(end), static_cast<uint32_t>(record.size()),
                               Crc32c(record)};
  const std::vector<PageNo> pages = PagesOf(pointer, page_bytes);
  const uint64_t bytes =
      record.size() + PreparePointer::kBytes + (pages.size() + 1) * kRedoOverheadBytes;
  RETURN_IF_ERROR(volume.CheckAppend(bytes, pages));
  ASSIGN_OR_RETURN(std::vector<compute::PageWrite> stored, ReadBases(volume, *head, pages));
  for (size_t i = 0; i < stored.size(); ++i) {
    record.copy(stored[i].after.data(), page_bytes, i * page_bytes);
  }
  stored.insert(stored.begin(), {kPageOne, page_one,
                                 is_new ? EmptyDatabaseLike(writes[0].after) : page_one->bytes});
  stored[0].after.replace(PreparePointer::kOffset, PreparePointer::kBytes,
                          EncodePreparePointer(pointer));
  return volume.Append(std::move(stored));
}

absl::StatusOr<std::optional<PreparedCommit>> FindPrepare(compute::PageVolume& volume) {
  ASSIGN_OR_RETURN(const auto head, volume.OpenView(volume.head()));
  const absl::StatusOr<compute::PageRef> page_one = volume.ReadPage(*head, kPageOne);
  // No SQL runs without page one, and a repair of it needs the write lock.
  if (absl::IsDataLoss(page_one.status())) return std::nullopt;
  RETURN_IF_ERROR(page_one.status());
  const std::optional<PreparePointer> pointer = PreparePointerIn((*page_one)->bytes);
  if (!pointer.has_value()) return std::nullopt;
  const std::vector<PageNo> numbers = PagesOf(*pointer, volume.geometry().page_bytes);
  // An export or a full backup copies the pointer, and nothing behind the end of the database.
  if (numbers.empty() || !volume.geometry().Contains(numbers.back())) return PreparedCommit();
  ASSIGN_OR_RETURN(const std::vector<compute::PageWrite> pages, ReadBases(volume, *head, numbers));
  std::string record;
  for (const compute::PageWrite& page : pages) record += page.after;
  record.resize(pointer->bytes);
  if (Crc32c(record) != pointer->crc) return PreparedCommit();
  ASSIGN_OR_RETURN(PreparedCommit commit, DecodeRecord(record));
  return commit;
}

absl::StatusOr<Lsn> AppendOutcome(compute::PageVolume& volume,
                                  const std::vector<page::PageChange>& changes) {
  std::vector<PageNo> pages = {kPageOne};
  uint64_t bytes = PreparePointer::kBytes + kRedoOverheadBytes;
  for (const page::PageChange& change : changes) {
    if (change.page != kPageOne) pages.push_back(change.page);
    bytes += change.payload.size() + kRedoOverheadBytes;
  }
  RETURN_IF_ERROR(volume.CheckAppend(bytes, pages));
  ASSIGN_OR_RETURN(const auto head, volume.OpenView(volume.head()));
  ASSIGN_OR_RETURN(std::vector<compute::PageWrite> writes, ReadBases(volume, *head, pages));
  writes[0].after = WithoutPointer(std::move(writes[0].after));
  size_t next = 1;
  for (const page::PageChange& change : changes) {
    std::string* const page = &writes[change.page == kPageOne ? 0 : next++].after;
    RETURN_IF_ERROR(page::ApplyPayload(change.payload, change.is_full_image, page));
  }
  if (changes.empty()) {
    ASSIGN_OR_RETURN(const std::vector<compute::PageWrite> erasure,
                     ErasureOfRecord(volume, *head, writes[0].base->bytes));
    writes.insert(writes.end(), erasure.begin(), erasure.end());
  }
  return volume.Append(std::move(writes));
}

}  // namespace sextant::sql
