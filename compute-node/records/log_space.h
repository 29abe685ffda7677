// LogSpace: the pages of the record logs as an array of bytes, as of one read point. Core.
//
// Changes collect here, and become one mini-transaction. After an error they are incomplete, and
// the caller drops the object. A source that lacks a page may fail, fetch it, and begin again.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/status/statusor.h"
#include "common/base/status.h"
#include "common/page/delta.h"
#include "common/raw/layout.h"
#include "compute-node/records/format.h"

namespace sextant::records {

using PageRef = std::shared_ptr<const page::PageImage>;

// The physical pages of a volume, as of one read point.
class PageSource {
 public:
  virtual ~PageSource() = default;
  virtual absl::StatusOr<PageRef> Get(PageNo page) = 0;
  // The pages will be wanted soon.
  virtual void Prefetch(const std::vector<PageNo>& pages) = 0;
};

class LogSpace {
 public:
  struct Change {
    PageNo page;
    PageRef base;
    std::string after;  // empty: the page is freed
  };

  // `source` outlives the space. INVALID_ARGUMENT: the volume is not raw.
  static absl::StatusOr<LogSpace> Open(PageSource* source);

  // The bytes from `address` to the end of its page. Valid until the next change.
  absl::StatusOr<std::string_view> Peek(uint64_t address);
  template <typename Value>
  absl::StatusOr<Value> Load(uint64_t address) {
    static_assert(std::has_unique_object_representations_v<Value>);
    Value value{};
    RETURN_IF_ERROR(Read(address, {reinterpret_cast<char*>(&value), sizeof value}));
    return value;
  }
  void Prefetch(uint64_t address, uint64_t bytes);
  PageNo PageAt(uint64_t address) const { return map_.ToPhysical(address / page_bytes_); }

  // Asks the source for all of its pages, also after one has failed.
  absl::Status Write(uint64_t address, std::string_view bytes);
  template <typename Value>
  absl::Status Store(uint64_t address, const Value& value) {
    static_assert(std::has_unique_object_representations_v<Value>);
    return Write(address, {reinterpret_cast<const char*>(&value), sizeof value});
  }

  absl::StatusOr<Directory> LoadDirectory() { return Load<Directory>(0); }
  absl::Status StoreDirectory(const Directory& directory) { return Store(0, directory); }
  // An extent that contains zeros.
  absl::StatusOr<Extent> Allocate();
  // Prefetches the extent that Allocate will return next.
  absl::Status PrefetchNextExtent();
  // Frees the pages of the extent, and keeps it for Allocate.
  absl::Status Release(Extent extent);

  std::vector<Change> TakeChanges() &&;

 private:
  struct Page {
    PageRef base;
    std::string after;  // empty: it is unchanged
    bool is_freed = false;
  };

  LogSpace(PageSource* source, uint32_t page_bytes)
      : source_(source), page_bytes_(page_bytes), map_(raw::Owner::kLogs, page_bytes) {}

  // Valid until the next call.
  absl::StatusOr<Page*> Find(uint64_t address);
  absl::Status Read(uint64_t address, std::span<char> out);

  PageSource* source_;
  uint32_t page_bytes_;
  raw::PageMap map_;
  absl::btree_map<PageNo, Page> pages_;
};

// For stored state that contradicts itself.
absl::Status DamagedError(std::string_view what);

}  // namespace sextant::records
