// See branch_stream.h.
#include "compute-node/service/branch_stream.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "common/page/scratch.h"
#include "sql/sqlite/page_one.h"

namespace sextant::server {

absl::StatusOr<std::unique_ptr<compute::ReadView>> BranchStream::OpenView() {
  compute::ServedVolume& volume = use_->volume;
  RETURN_IF_ERROR(volume.CheckOpen());
  if (volume.volume() != VolumeId(request_.volume())) {
    return absl::NotFoundError("it serves another volume");
  }
  // Only a writer that has been replaced can be behind, and its answer must not pass for a loss.
  if (Lsn(request_.read_point()) > volume.vdl()) return absl::UnavailableError("it is behind");
  return use_->read_points.OpenWithLog(Lsn(request_.read_point()));
}

// What lies behind a SQL database is left from a truncation. In a branch it would get newer LSNs
// than page one, and pass for the data of another engine (sql/space/growth_guard.h).
absl::Status BranchStream::Run() {
  ASSIGN_OR_RETURN(const std::unique_ptr<compute::ReadView> view, OpenView());
  ASSIGN_OR_RETURN(const compute::PageRef header, use_->volume.ReadPage(*view, sql::kPageOne));
  PageNo end(use_->volume.geometry().PageCount());
  if (sql::IsSqliteDatabase(header->bytes) && !raw::IsRawHeader(header->bytes)) {
    response_.set_database_pages(sql::DatabasePages(header->bytes));
    end = std::min(end, PageNo(response_.database_pages()));
  }
  RETURN_IF_ERROR(request_.pages().empty() ? AddNextPages(*view, end) : AddNamedPages(*view, end));
  response_.set_vdl(use_->volume.vdl().value());
  return Send(response_);
}

absl::Status BranchStream::AddNamedPages(const compute::ReadView& view, PageNo end) {
  // A branch asks for at most one request of a prefetch.
  constexpr int kMaxPages = 1024;
  if (request_.pages_size() > kMaxPages) return absl::InvalidArgumentError("too many pages");
  std::vector<PageNo> pages;
  for (const uint64_t page : request_.pages()) {
    if (PageNo(page) < end) pages.emplace_back(page);
  }
  if (pages.size() > 1) use_->volume.PrefetchScan(view, pages);
  for (const PageNo page : pages) {
    ASSIGN_OR_RETURN(const compute::PageRef image, use_->volume.ReadPage(view, page));
    Add(page, image->bytes);
  }
  return absl::OkStatus();
}

// This bypasses the cache, so a copy does not evict the pages of the parent's own clients.
absl::Status BranchStream::AddNextPages(const compute::ReadView& view, PageNo end) {
  response_.set_next_page(UINT64_MAX);
  if (PageNo(request_.first_page()) >= end) return absl::OkStatus();
  ASSIGN_OR_RETURN(compute::WrittenPages written,
                   use_->volume.ReadWritten(view, PageNo(request_.first_page())));
  if (written.next < end) response_.set_next_page(written.next.value());
  for (auto& [page, image] : written.pages) {
    if (page < end) Add(page, std::move(image.bytes));
  }
  return absl::OkStatus();
}

void BranchStream::Add(PageNo page, std::string bytes) {
  if (!page::IsBlank(bytes)) (*response_.mutable_pages())[page.value()] = std::move(bytes);
}

}  // namespace sextant::server
