// FaultyVolume: a volume in memory that lists its commits, and starts a fault between two of them.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "sql/sqlite/page_one.h"
#include "tests/support/sql/memory_volume.h"

namespace sextant::sql {

class FaultyVolume final : public MemoryVolume {
 public:
  explicit FaultyVolume(uint32_t page_bytes)
      : MemoryVolume({.page_bytes = page_bytes, .pages = 1 << 16, .keeps_versions = true}) {}

  absl::StatusOr<Lsn> Append(std::vector<compute::PageWrite> writes) override {
    ASSIGN_OR_RETURN(const Lsn commit, MemoryVolume::Append(std::move(writes)));
    commits_.push_back(commit);
    if (fault_ && commits_.size() == fault_after_) fault_();
    return commit;
  }

  // The count begins at the last TakeCommits.
  void StartFaultAfter(size_t commits, std::function<void()> fault) {
    fault_after_ = commits;
    fault_ = std::move(fault);
  }
  void EndFault() {
    fault_ = nullptr;
    FailAppends(absl::OkStatus());
    FailChecks(absl::OkStatus());
    FailReads(absl::OkStatus());
  }
  std::vector<Lsn> TakeCommits() { return std::exchange(commits_, {}); }

  // The database file that a crash after this commit would leave.
  std::string FileAt(Lsn commit) {
    const auto view = *OpenView(commit);
    const PageNo end(DatabasePages((*ReadPage(*view, kPageOne))->bytes));
    std::string file;
    file.reserve(end.value() * geometry().page_bytes);
    for (PageNo page = kPageOne; page < end; page = page.Next()) {
      file += (*ReadPage(*view, page))->bytes;
    }
    return file;
  }

 private:
  std::vector<Lsn> commits_;
  size_t fault_after_ = 0;
  std::function<void()> fault_;
};

}  // namespace sextant::sql
