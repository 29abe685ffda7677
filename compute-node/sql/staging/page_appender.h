// PageAppender: appends the mini-transactions of a staged commit or a large VACUUM to the volume.
//
// It fetches the next commit's pages while it appends one, keeps a few commits in flight, and waits
// when the volume pushes back. Its caller holds the write lock. Every call may block.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "compute-node/pages/page_volume.h"
#include "compute-node/sql/staging/staging_area.h"
#include "compute-node/volume/write_progress.h"

namespace sextant::sql {

struct StagingOptions {
  static constexpr uint64_t kMaxBytesPerCommit = 1 << 20;

  absl::Duration timeout;  // of each wait for a page, for growth or for a commit
  // Called before each read and each mini-transaction. An error ends the work.
  std::function<absl::Status()> check_stopped = [] { return absl::OkStatus(); };
  compute::WriteProgress* progress = nullptr;
  uint64_t bytes_per_commit = kMaxBytesPerCommit;
};

class PageAppender final : public StagingTarget {
 public:
  // Refuses a page of another engine. It gets the written pages behind the database in order.
  using CheckIsOwn = std::function<absl::Status(PageNo, const page::PageImage&)>;

  PageAppender(compute::PageVolume* volume, StagingOptions options);

  // Reach needs it.
  void SetCheckIsOwn(CheckIsOwn check) { check_is_own_ = std::move(check); }
  bool FitsOneCommit(size_t pages) const;
  // Halves `pages` until they do.
  size_t LimitToOneCommit(size_t pages) const;
  void BeginStaging(uint64_t pages) const;
  // Reports a finished piece of work, and fails if the work must stop.
  absl::Status Advance(uint64_t bytes = 0) const;
  // As PageVolume::CheckAppend, but it waits while the volume pushes back.
  absl::Status AwaitAdmission(uint64_t bytes, const std::vector<PageNo>& pages);

  absl::StatusOr<compute::PageRef> Read(PageNo page) override;
  void Prefetch(const std::vector<PageNo>& pages) override;
  absl::Status Reach(PageNo begin, PageNo end) override;
  absl::Status Put(PageNo page, std::string bytes, compute::RoomUse use) override;
  // It also waits until all commits are durable, so that only a switch can have an unknown outcome.
  absl::Status Flush(compute::RoomUse use) override;
  absl::Status Commit(PageImages images, compute::RoomUse use, CutPages cut) override;

 private:
  uint64_t RedoOf(size_t pages) const;
  absl::StatusOr<const compute::ReadView*> Head();
  // Reads the pages in order, and fetches ahead.
  absl::Status ReadEach(uint64_t count, const std::function<PageNo(uint64_t)>& page_at,
                        const std::function<absl::Status(PageNo, compute::PageRef)>& take);
  absl::Status Rotate(compute::RoomUse use);
  absl::Status AwaitDurable(size_t commits_left);

  compute::PageVolume& volume_;
  const StagingOptions options_;
  const uint32_t page_bytes_;
  const size_t pages_per_commit_;
  CheckIsOwn check_is_own_;
  std::unique_ptr<compute::ReadView> head_;
  PageImages filling_, fetching_;
  std::deque<Lsn> in_flight_;
};

}  // namespace sextant::sql
