// MemoryLogs: record logs on pages in memory, for tests.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/prng.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"
#include "compute-node/records/catalog.h"
#include "compute-node/records/reclaim.h"
#include "compute-node/records/retention.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace sextant::records {

using absl::StatusCode;
using ::testing::ElementsAre;
using testing::StatusIs;
using Records = std::vector<std::string>;

// Like the writer's cache, this source may lack a page until the change runs again.
class MemoryLogs : public PageSource {
 public:
  explicit MemoryLogs(uint32_t page_bytes = 4096)
      : zeros_(std::make_shared<page::PageImage>(
            page::PageImage{Lsn(), std::string(page_bytes, '\0')})) {
    std::string header = zeros_->bytes;
    raw::MarkAsRaw(&header);
    Put(raw::kHeaderPage, header);
  }

  absl::StatusOr<PageRef> Get(PageNo page) override {
    if (misses_pages && !fetched_.contains(page)) {
      missing_.push_back(page);
      return absl::UnavailableError("missing");
    }
    ++reads;
    const auto found = pages_.find(page);
    return found == pages_.end() ? zeros_ : found->second;
  }
  void Prefetch(const std::vector<PageNo>&) override {}

  absl::Status Change(const std::function<absl::Status(LogSpace*)>& change) {
    for (fetched_.clear();; missing_.clear()) {
      absl::StatusOr<LogSpace> space = LogSpace::Open(this);
      const absl::Status status = space.ok() ? change(&*space) : space.status();
      fetched_.insert(missing_.begin(), missing_.end());
      if (!missing_.empty()) continue;
      RETURN_IF_ERROR(status);
      for (const LogSpace::Change& page : std::move(*space).TakeChanges())
        Put(page.page, page.after);
      return status;
    }
  }
  absl::Status With(const std::string& name, const std::function<absl::Status(RecordLog*)>& use) {
    return Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(RecordLog log, FindLog(space, name));
      return use(&log);
    });
  }

  uint64_t Open(const std::string& name, uint64_t epoch = 1) {
    uint64_t term = 0;
    EXPECT_OK(Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(const RecordLog log, OpenLog(space, name, {volume, VolumeEpoch(epoch)}));
      term = log.head().term;
      return absl::OkStatus();
    }));
    return term;
  }
  absl::StatusOr<uint64_t> Join(const std::string& name) {
    const uint64_t random = prng_.Next();
    uint64_t id = 0;
    RETURN_IF_ERROR(Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(id, JoinLog(space, name, {volume, VolumeEpoch(1)}, random));
      return absl::OkStatus();
    }));
    return id;
  }
  absl::Status Append(const std::string& name, AppendRequest request, const Records& records) {
    const std::vector<std::string_view> views(records.begin(), records.end());
    request.records = views;
    return With(name, [&](RecordLog* log) { return log->Append(request).status(); });
  }
  absl::Status Trim(const std::string& name, uint64_t before, bool force = false) {
    return With(name, [&](RecordLog* log) { return log->Trim(before, force); });
  }
  absl::Status SetCursor(const std::string& name, const std::string& cursor,
                         std::optional<uint64_t> position) {
    return With(name, [&](RecordLog* log) { return log->SetCursor(cursor, position); });
  }
  absl::Status Limit(const std::string& name, Retention retention, int64_t now_us = 0) {
    return Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(RecordLog log, FindLog(space, name));
      return SetRetention(space, &log, retention, volume, now_us);
    });
  }
  // Returns the start, and the cursor that holds the log.
  std::string RetainAt(const std::string& name, int64_t now_us) {
    std::string result;
    EXPECT_OK(Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(RecordLog log, FindLog(space, name));
      RETURN_IF_ERROR(Retain(space, &log, volume, now_us));
      ASSIGN_OR_RETURN(const DueTrim due, FindDueTrim(space, log, volume, now_us));
      result = Text(log.head().start.position, due.held_by);
      return absl::OkStatus();
    }));
    return result;
  }
  absl::Status Delete(const std::string& name) {
    return Change([&](LogSpace* space) { return DeleteLog(space, name); });
  }
  absl::StatusOr<Records> Read(const std::string& name, uint64_t from, size_t most = SIZE_MAX) {
    Records records;
    const bool did_miss = std::exchange(misses_pages, false);
    const absl::Status status = With(name, [&](RecordLog* log) -> absl::Status {
      ASSIGN_OR_RETURN(RecordReader reader, log->ReadFrom(from));
      while (reader.mark().position < log->head().end.position && records.size() < most) {
        RETURN_IF_ERROR(reader.Next(&records.emplace_back()));
      }
      return absl::OkStatus();
    });
    misses_pages = did_miss;
    RETURN_IF_ERROR(status);
    return records;
  }
  // Only for questions, with pages that are not missed.
  RecordLog Find(const std::string& name) {
    return *FindLog(&space_.emplace(*LogSpace::Open(this)), name);
  }
  bool ReclaimOnce() {
    bool has_worked = false;
    EXPECT_OK(Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(has_worked, Reclaim(space));
      return absl::OkStatus();
    }));
    return has_worked;
  }
  void ReclaimAll() {
    while (ReclaimOnce()) {
    }
  }
  // Those that are not on the list of free ones.
  uint64_t CountUsedExtents() {
    misses_pages = false;
    LogSpace space = *LogSpace::Open(this);
    const Directory directory = *space.LoadDirectory();
    uint64_t used = directory.last_extent.value();
    for (Extent free = directory.first_free; free != kNoExtent; --used) {
      free = *space.Load<Extent>(AddressOf(free));
    }
    return used;
  }
  uint64_t stored_bytes() const { return pages_.size() * zeros_->bytes.size(); }

  VolumeId volume{7};
  bool misses_pages = false;
  uint64_t reads = 0;

 private:
  void Put(PageNo page, const std::string& bytes) {
    pages_.erase(page);
    if (page::IsBlank(bytes)) return;
    pages_[page] = std::make_shared<page::PageImage>(page::PageImage{Lsn(1), bytes});
  }

  const PageRef zeros_;
  std::map<PageNo, PageRef> pages_;
  std::set<PageNo> fetched_;
  std::vector<PageNo> missing_;
  std::optional<LogSpace> space_;
  Prng prng_{1};
};

class RecordLogTest : public ::testing::Test {
 protected:
  MemoryLogs logs_;
  const uint64_t term_ = logs_.Open("a");
};

}  // namespace sextant::records
