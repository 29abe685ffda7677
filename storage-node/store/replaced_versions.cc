// See replaced_versions.h.
#include "storage-node/store/replaced_versions.h"

#include <algorithm>
#include <string>

#include "storage-node/store/rocksdb_store_impl.h"
#include "storage-node/store/store_codec.h"

namespace sextant::storage {
namespace {

// The version at the cursor, if it is an intact one of this page and newer than `own`.
std::optional<page::PageImage> ReplacementAt(const Cursor& it, SegmentId segment, PageNo page,
                                             Lsn own) {
  Lsn newest;
  if (!it.Valid() || !ParsePageKey(it.key(), segment, page, &newest) || newest <= own)
    return std::nullopt;
  absl::StatusOr<page::PageImage> image = DecodePage(segment, page, newest, it.value());
  if (!image.ok()) return std::nullopt;
  return *std::move(image);
}

}  // namespace

class ReplacedVersions::Filter final : public rocksdb::CompactionFilter {
 public:
  explicit Filter(ReplacedVersions* owner) : owner_(*owner) {}
  const char* Name() const override { return owner_.Name(); }

  Decision FilterV2(int /*level*/, const rocksdb::Slice& key, ValueType /*type*/,
                    const rocksdb::Slice& value, std::string* /*new_value*/,
                    std::string* /*skip_until*/) const override {
    if (!covered_page_.empty() && key.starts_with(covered_page_)) {
      // A filter also sees keys under a range tombstone, and those replace nothing.
      const bool is_replaced =
          !owner_.MayHaveDroppedPages(SegmentOfKey(key)) || owner_.FindReplacement(key);
      return is_replaced ? Decision::kRemove : Decision::kKeep;
    }
    const SegmentId segment = SegmentOfKey(key);
    PageNo page;
    Lsn lsn;
    if (ParsePageKey(AsView(key), segment, &page, &lsn) && lsn <= owner_.FloorOf(segment) &&
        DecodePage(segment, page, lsn, AsView(value)).ok()) {
      covered_page_.assign(key.data(), kPagePrefixBytes);
    }
    return Decision::kKeep;
  }

 private:
  ReplacedVersions& owner_;
  mutable std::string covered_page_;  // Its further versions are replaced.
};

std::unique_ptr<rocksdb::CompactionFilter> ReplacedVersions::CreateCompactionFilter(
    const rocksdb::CompactionFilter::Context& /*context*/) {
  return std::make_unique<Filter>(this);
}

void ReplacedVersions::Start(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* pages,
                             const std::vector<SegmentState>& states) {
  const std::lock_guard lock(mutex_);
  began_with_tombstones_ = MayHaveRangeTombstones(db, pages);
  db_ = db;
  pages_ = pages;
  for (const SegmentState& state : states) {
    if (!state.is_dropped) segments_[state.segment] = {state.log_start, state.log_start};
  }
}

void ReplacedVersions::RaiseFloor(SegmentId segment, Lsn floor) {
  const std::lock_guard lock(mutex_);
  Bounds& bounds = segments_[segment];
  bounds.floor = std::clamp(floor, bounds.floor, bounds.log_start);
}

void ReplacedVersions::BeforeWrite(const StoreWrite& write) {
  for (const SegmentId segment : write.dropped_segments) {
    const std::lock_guard lock(mutex_);
    segments_[segment] = {.was_dropped = true};
  }
}

void ReplacedVersions::AfterDurableWrite(const StoreWrite& write) {
  for (const SegmentState& state : write.states) {
    const std::lock_guard lock(mutex_);
    Bounds& bounds = segments_[state.segment];
    bounds.log_start = state.log_start;
    bounds.floor = std::min(bounds.floor, state.log_start);
  }
}

bool ReplacedVersions::MayHaveDroppedPages(SegmentId segment) {
  const std::lock_guard lock(mutex_);
  const auto found = segments_.find(segment);
  return began_with_tombstones_ || (found != segments_.end() && found->second.was_dropped);
}

Lsn ReplacedVersions::FloorOf(SegmentId segment) {
  const std::lock_guard lock(mutex_);
  const auto found = segments_.find(segment);
  return found != segments_.end() ? found->second.floor : Lsn();
}

std::optional<page::PageImage> ReplacedVersions::FindReplacement(const rocksdb::Slice& key) {
  const SegmentId segment = SegmentOfKey(key);
  const Lsn floor = FloorOf(segment);
  PageNo page;
  Lsn own;
  if (!ParsePageKey(AsView(key), segment, &page, &own) || own >= floor) return std::nullopt;
  rocksdb::ReadOptions how;
  how.prefix_same_as_start = true;
  // A deletion can only hide the replacement, which keeps the key. So no snapshot is needed.
  Cursor it(db_, pages_, PageKey(segment, page, own), how, Cursor::Tombstones::kConstant);
  it.Seek(PageKey(segment, page, floor));
  return ReplacementAt(it, segment, page, own);
}

// The cursor misses later writes, which only keeps a key. If the segment is dropped meanwhile, so
// are all of its keys in the table.
ReplacedVersions::Walk::Verdict ReplacedVersions::Walk::Judge(const rocksdb::Slice& key) {
  const SegmentId segment = SegmentOfKey(key);
  const Lsn floor = owner_.FloorOf(segment);
  PageNo page;
  Lsn own;
  if (!ParsePageKey(AsView(key), segment, &page, &own) || own >= floor) return Verdict::kUnknown;
  if (!cursor_.has_value() || segment != segment_) {
    rocksdb::ReadOptions how;
    how.total_order_seek = true;
    how.fill_cache = false;
    how.readahead_size = 256 << 10;  // Each version would otherwise be a read of its own.
    segment_ = segment;
    cursor_.emplace(owner_.db_, owner_.pages_, std::min(end_, SegmentEndKey(segment)), how,
                    owner_.MayHaveDroppedPages(segment) ? Cursor::Tombstones::kConstant
                                                        : Cursor::Tombstones::kNone);
  }
  cursor_->Advance(PageKey(segment, page, floor));
  if (cursor_->Valid() && cursor_->key() == AsView(key)) return Verdict::kCurrent;
  return ReplacementAt(*cursor_, segment, page, own) ? Verdict::kReplaced : Verdict::kUnknown;
}

}  // namespace sextant::storage
