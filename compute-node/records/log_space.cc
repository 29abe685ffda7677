// See log_space.h.
#include "compute-node/records/log_space.h"

#include <algorithm>
#include <utility>

#include "common/base/check.h"
#include "common/base/text.h"

namespace sextant::records {

absl::Status DamagedError(std::string_view what) {
  return absl::DataLossError(
      Text("the record logs of this volume are damaged (", what, "): restore a backup"));
}

absl::StatusOr<LogSpace> LogSpace::Open(PageSource* source) {
  ASSIGN_OR_RETURN(const PageRef header, source->Get(raw::kHeaderPage));
  if (!raw::IsRawHeader(header->bytes)) {
    return absl::InvalidArgumentError(
        "only a raw volume has record logs: create one with `sextant database create NAME "
        "--engine raw`, and connect to that");
  }
  RETURN_IF_ERROR(raw::CheckVersion(header->bytes));
  return LogSpace(source, static_cast<uint32_t>(header->bytes.size()));
}

absl::StatusOr<LogSpace::Page*> LogSpace::Find(uint64_t address) {
  const PageNo number = PageAt(address);
  if (const auto known = pages_.find(number); known != pages_.end()) return &known->second;
  ASSIGN_OR_RETURN(PageRef base, source_->Get(number));
  return &pages_.emplace(number, Page{.base = std::move(base)}).first->second;
}

absl::StatusOr<std::string_view> LogSpace::Peek(uint64_t address) {
  ASSIGN_OR_RETURN(const Page* const page, Find(address));
  const std::string_view bytes = page->after.empty() ? page->base->bytes : page->after;
  return bytes.substr(address % page_bytes_);
}

absl::Status LogSpace::Read(uint64_t address, std::span<char> out) {
  for (size_t done = 0; done < out.size();) {
    ASSIGN_OR_RETURN(const std::string_view bytes, Peek(address + done));
    done += bytes.copy(out.data() + done, out.size() - done);
  }
  return absl::OkStatus();
}

void LogSpace::Prefetch(uint64_t address, uint64_t bytes) {
  std::vector<PageNo> pages;
  for (uint64_t at = address - address % page_bytes_; at < address + bytes; at += page_bytes_) {
    pages.push_back(PageAt(at));
  }
  source_->Prefetch(pages);
}

absl::Status LogSpace::Write(uint64_t address, std::string_view bytes) {
  absl::Status status;
  while (!bytes.empty()) {
    const size_t offset = address % page_bytes_;
    const size_t size = std::min(bytes.size(), page_bytes_ - offset);
    const absl::StatusOr<Page*> found = Find(address);
    status.Update(found.status());
    if (status.ok()) {
      Page& page = **found;
      if (page.after.empty()) page.after = page.base->bytes;
      bytes.copy(page.after.data() + offset, size);
      page.is_freed = false;
    }
    address += size;
    bytes.remove_prefix(size);
  }
  return status;
}

absl::StatusOr<Extent> LogSpace::Allocate() {
  ASSIGN_OR_RETURN(Directory directory, LoadDirectory());
  Extent extent = directory.first_free;
  if (extent == kNoExtent) {
    extent = directory.last_extent = directory.last_extent.Next();
  } else {
    ASSIGN_OR_RETURN(directory.first_free, Load<Extent>(AddressOf(extent)));
    if (directory.first_free > directory.last_extent) return DamagedError("the free extents");
    RETURN_IF_ERROR(Store(AddressOf(extent), kNoExtent));
  }
  RETURN_IF_ERROR(StoreDirectory(directory));
  return extent;
}

absl::Status LogSpace::PrefetchNextExtent() {
  ASSIGN_OR_RETURN(const Directory directory, LoadDirectory());
  const bool has_free = directory.first_free != kNoExtent;
  Prefetch(AddressOf(has_free ? directory.first_free : directory.last_extent.Next()), kExtentBytes);
  return absl::OkStatus();
}

absl::Status LogSpace::Release(Extent extent) {
  SEXTANT_CHECK(extent != kNoExtent);
  RETURN_IF_ERROR(Write(AddressOf(extent), std::string(kExtentBytes, '\0')));
  for (uint64_t offset = 0; offset < kExtentBytes; offset += page_bytes_) {
    pages_.at(PageAt(AddressOf(extent) + offset)).is_freed = true;
  }
  ASSIGN_OR_RETURN(Directory directory, LoadDirectory());
  RETURN_IF_ERROR(Store(AddressOf(extent), std::exchange(directory.first_free, extent)));
  return StoreDirectory(directory);
}

std::vector<LogSpace::Change> LogSpace::TakeChanges() && {
  std::vector<Change> changes;
  for (auto& [number, page] : pages_) {
    if (page.after.empty()) continue;
    changes.push_back({number, std::move(page.base), page.is_freed ? "" : std::move(page.after)});
  }
  return changes;
}

}  // namespace sextant::records
