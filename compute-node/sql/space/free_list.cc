// See free_list.h.
#include "compute-node/sql/space/free_list.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

constexpr size_t kReservedBytesOffset = 20;
constexpr size_t kFirstTrunkOffset = 32;
constexpr size_t kFreeCountOffset = 36;
constexpr size_t kLeafCountOffset = 4;
constexpr size_t kLeavesOffset = 8;

// Follow may run under the write lock, so it reads no more trunks than this.
constexpr size_t kMaxNewTrunks = 64;

absl::Status DamagedFreeList() {
  return absl::DataLossError("the database's list of free pages is damaged");
}

absl::StatusOr<Trunk> DecodeTrunk(std::string_view page, uint64_t database_pages) {
  const auto is_inside = [database_pages](PageNo number) {
    return number != kPageOne && number.value() < database_pages;
  };
  Trunk trunk{.next = ReadPageLink(page.data())};
  const size_t count = ReadBigEndian32(page.data() + kLeafCountOffset);
  if (kLeavesOffset + 4 * count > page.size() || (trunk.next && !is_inside(*trunk.next))) {
    return DamagedFreeList();
  }
  for (size_t i = 0; i < count; ++i) {
    const std::optional<PageNo> leaf = ReadPageLink(page.data() + kLeavesOffset + 4 * i);
    if (!leaf || !is_inside(*leaf)) return DamagedFreeList();
    trunk.leaves.push_back(*leaf);
  }
  return trunk;
}

}  // namespace

PageNo LockBytePage(size_t page_bytes) { return PageNo((uint64_t{1} << 30) / page_bytes); }

uint32_t UsableBytes(std::string_view page_one) {
  return static_cast<uint32_t>(page_one.size()) -
         static_cast<uint8_t>(page_one[kReservedBytesOffset]);
}

std::optional<PageNo> ReadPageLink(const char* from) {
  const uint32_t number = ReadBigEndian32(from);
  return number == 0 ? std::nullopt : std::optional(PageNo(number - 1));
}

void WritePageLink(char* to, std::optional<PageNo> page) {
  WriteBigEndian32(to, page ? static_cast<uint32_t>(page->value() + 1) : 0);
}

// SQLite leaves the last six entries empty, for the sake of its releases before 3.6.
size_t MaxLeavesOfTrunk(std::string_view page_one) { return UsableBytes(page_one) / 4 - 8; }

std::string EncodeTrunk(const Trunk& trunk, size_t page_bytes) {
  std::string page(page_bytes, '\0');
  WritePageLink(page.data(), trunk.next);
  WriteBigEndian32(page.data() + kLeafCountOffset, static_cast<uint32_t>(trunk.leaves.size()));
  for (size_t i = 0; i < trunk.leaves.size(); ++i) {
    WritePageLink(page.data() + kLeavesOffset + 4 * i, trunk.leaves[i]);
  }
  return page;
}

std::optional<PageNo> FirstTrunk(std::string_view page_one) {
  const uint64_t number = FirstFreePage(page_one);
  return number == 0 ? std::nullopt : std::optional(PageNo(number - 1));
}

void SetFreeList(char* page_one, std::optional<PageNo> first_trunk, uint64_t count) {
  WritePageLink(page_one + kFirstTrunkOffset, first_trunk);
  WriteBigEndian32(page_one + kFreeCountOffset, static_cast<uint32_t>(count));
}

void TrunkCursor::Restart() {
  path_.clear();
  on_path_.clear();
}

absl::StatusOr<std::optional<TrunkCursor::Found>> TrunkCursor::Next(const DatabaseState& state) {
  const std::optional<PageNo> number = is_at_start() ? FirstTrunk(state.page_one) : next_;
  if (!number) return std::optional<Found>();
  if (on_path_.contains(*number)) return DamagedFreeList();
  ASSIGN_OR_RETURN(const compute::PageRef page, state.read(*number));
  ASSIGN_OR_RETURN(Trunk trunk, DecodeTrunk(page->bytes, DatabasePages(state.page_one)));
  path_.push_back(*number);
  on_path_.insert(*number);
  next_ = trunk.next;
  return std::optional(Found{page->lsn, std::move(trunk.leaves)});
}

PageNo TrunkCursor::PopFront() {
  const PageNo page = path_.front();
  path_.pop_front();
  on_path_.erase(page);
  return page;
}

void TrunkCursor::Follow(const DatabaseState& state, const std::set<PageNo>& changed) {
  auto stale =
      std::ranges::count_if(changed, [this](PageNo page) { return on_path_.contains(page); });
  while (stale > 0) stale -= changed.contains(PopFront()) ? 1 : 0;
  if (is_at_start()) return;
  // The rest of the path is unchanged, so each of its trunks still leads to the current one.
  std::vector<PageNo> prefix;
  std::optional<PageNo> number = FirstTrunk(state.page_one);
  while (number && !on_path_.contains(*number) && prefix.size() < kMaxNewTrunks) {
    prefix.push_back(*number);
    const absl::StatusOr<compute::PageRef> page = state.read(*number);
    number = page.ok() ? ReadPageLink((*page)->bytes.data()) : std::nullopt;
  }
  if (!number || !on_path_.contains(*number)) return Restart();
  while (path_.front() != *number) PopFront();
  path_.insert(path_.begin(), prefix.begin(), prefix.end());
  on_path_.insert(prefix.begin(), prefix.end());
}

}  // namespace sextant::sql
