// See inherited_pages.h.
#include "compute-node/pages/inherited_pages.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "backup/archive/setting.h"
#include "common/base/status.h"
#include "common/run/await.h"
#include "common/run/clock.h"

namespace sextant::compute {
namespace {

// This outlasts a failover of the parent.
constexpr absl::Duration kParentListTimeout = absl::Seconds(15);

using IsCopied = std::function<void(const absl::StatusOr<bool>&)>;

void ReadCopyMark(VolumeReads* reads, const ReadGrant& grant, Instant deadline, IsCopied done) {
  const PageNo mark = CopyMarkPage(grant.geometry);
  if (!grant.geometry.Contains(mark)) return done(false);
  reads->Read(grant.geometry.PgOf(mark), mark, grant.read_point, deadline,
              [done = std::move(done)](const absl::StatusOr<PageRef>& page) {
                if (!page.ok()) return done(page.status());
                done((*page)->lsn != Lsn());
              });
}

// One reply of a segment, while its unwritten pages are read from the parent.
struct Inheritance {
  std::vector<PageNo> pages;
  protocol::ReadPagesReply reply;
  ParentRead unwritten;
  InheritDone done;

  void Finish(absl::StatusOr<ParentPages> parent) {
    if (!parent.ok()) return done(parent.status());
    for (size_t i = 0; i < pages.size(); ++i) {
      const auto found = parent->pages.find(pages[i]);
      if (found != parent->pages.end()) reply.pages[i].bytes = std::move(found->second);
    }
    done(std::move(reply));
  }
};

}  // namespace

PageNo CopyMarkPage(const volume::Geometry& geometry) {
  return backup::SettingPage(geometry.page_bytes);
}

void InheritPages(VolumeReads* reads, const ReadGrant& grant, const std::vector<PageNo>& pages,
                  protocol::ReadPagesReply reply, Instant deadline, InheritDone done) {
  const PageNo mark = CopyMarkPage(grant.geometry);
  const auto work = std::make_shared<Inheritance>(
      Inheritance{pages, std::move(reply), {.deadline = deadline}, std::move(done)});
  for (size_t i = 0; i < pages.size(); ++i) {
    if (work->reply.pages[i].lsn != Lsn() || pages[i] == mark) continue;
    work->unwritten.pages.push_back(pages[i]);
  }
  const auto go_on = [work, parent = reads->parent()](const absl::StatusOr<bool>& is_copied) {
    if (!is_copied.ok()) return work->Finish(is_copied.status());
    if (*is_copied) return work->Finish(ParentPages());
    parent->Read(work->unwritten,
                 [work](absl::StatusOr<ParentPages> found) { work->Finish(std::move(found)); });
  };
  if (work->unwritten.pages.empty()) return work->Finish(ParentPages());
  // A read of the mark would wait for this very fetch.
  if (const auto own = std::ranges::find(pages, mark); own != pages.end()) {
    return go_on(work->reply.pages[own - pages.begin()].lsn != Lsn());
  }
  ReadCopyMark(reads, grant, deadline, go_on);
}

absl::StatusOr<WrittenPages> AddInheritedPages(VolumeReads* reads, const ReadGrant& grant,
                                               PageNo from, WrittenPages own) {
  ASSIGN_OR_RETURN(const bool is_copied, run::Await<absl::StatusOr<bool>>([&](const auto& done) {
                     ReadCopyMark(reads, grant, run::Now() + kParentListTimeout, done);
                   }));
  // A copy that resumes passes over what it has done without a read of the parent.
  while (own.pages.contains(from)) from = from.Next();
  if (is_copied || from >= own.next) return own;
  ASSIGN_OR_RETURN(ParentPages parent, ReadParent(reads->parent(), {.first = from}));
  parent.pages.erase(CopyMarkPage(grant.geometry));
  for (auto& [page, bytes] : parent.pages) {
    own.pages.try_emplace(page, page::PageImage{Lsn(), std::move(bytes)});
  }
  own.next = std::min(own.next, parent.next);
  own.pages.erase(own.pages.lower_bound(own.next), own.pages.end());
  return own;
}

absl::StatusOr<ParentPages> ReadParent(ParentVolume* parent, ParentRead read) {
  read.deadline = run::Now() + kParentListTimeout;
  return run::Await<absl::StatusOr<ParentPages>>(
      [&](const auto& done) { parent->Read(std::move(read), done); });
}

}  // namespace sextant::compute
