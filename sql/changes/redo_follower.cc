// See redo_follower.h.
#include "sql/changes/redo_follower.h"

#include <algorithm>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "common/base/status.h"
#include "common/page/delta.h"

namespace sextant::changes {
namespace {

bool NeedsBase(const PageRedo& redo) { return !redo.is_full_image && !redo.is_first; }

// Keeps the pages that were used lately, in two generations.
class RecentPages {
 public:
  explicit RecentPages(size_t capacity) : generation_(std::max<size_t>(capacity / 2, 1)) {}

  bool Has(PageNo page) const {
    return young_.contains(page.value()) || old_.contains(page.value());
  }
  PageBytes Get(PageNo page) {
    if (const auto it = young_.find(page.value()); it != young_.end()) return it->second;
    const auto it = old_.find(page.value());
    return it != old_.end() ? Put(page, it->second) : nullptr;
  }
  PageBytes Put(PageNo page, PageBytes bytes) {
    if (young_.size() >= generation_) old_ = std::exchange(young_, {});
    return young_[page.value()] = std::move(bytes);
  }

 private:
  using Map = std::unordered_map<uint64_t, PageBytes>;
  const size_t generation_;
  Map young_, old_;  // a page that is in both is outdated in old_
};

// The volume as of the follower's position. A branch is not empty at LSN 0, so that is read too.
class PresentView final : public PageView {
 public:
  PresentView(PageSource* source, Lsn position, const FollowerOptions& options)
      : position(position),
        zeros(std::make_shared<const std::string>(options.page_bytes, '\0')),
        cache(options.cache_bytes / options.page_bytes),
        source_(*source) {}

  absl::StatusOr<PageBytes> Read(PageNo page) override {
    if (PageBytes bytes = cache.Get(page)) return bytes;
    ASSIGN_OR_RETURN(PageBytes bytes, source_.Read(position, page));
    return cache.Put(page, std::move(bytes));
  }
  void Prefetch(const std::vector<PageNo>& pages) override {
    std::vector<PageNo> missing = pages;
    std::erase_if(missing, [this](PageNo page) { return cache.Has(page); });
    if (missing.size() > 1) source_.Prefetch(position, missing);
  }

  Lsn position;
  const PageBytes zeros;
  RecentPages cache;

 private:
  PageSource& source_;
};

// The volume after one more commit. A page is made when it is read, so a commit of any size takes
// no more memory than its redo and the caches.
class NextView final : public PageView {
 public:
  NextView(PresentView* present, std::vector<PageRedo> redo, size_t capacity)
      : present_(*present), redo_(std::move(redo)), made_(capacity) {
    std::stable_sort(redo_.begin(), redo_.end(),
                     [](const PageRedo& a, const PageRedo& b) { return a.page < b.page; });
  }

  absl::StatusOr<PageBytes> Read(PageNo page) override {
    auto record = Find(page);
    if (record == redo_.end()) return present_.Read(page);
    if (PageBytes bytes = made_.Get(page)) return bytes;
    ASSIGN_OR_RETURN(const PageBytes base,
                     NeedsBase(*record) ? present_.Read(page) : present_.zeros);
    auto bytes = std::make_shared<std::string>(*base);
    for (; record != redo_.end() && record->page == page; ++record) {
      RETURN_IF_ERROR(page::ApplyPayload(record->payload, record->is_full_image, bytes.get()));
    }
    return made_.Put(page, std::move(bytes));
  }
  void Prefetch(const std::vector<PageNo>& pages) override {
    std::vector<PageNo> bases = pages;
    std::erase_if(bases, [this](PageNo page) {
      const auto record = Find(page);
      return record != redo_.end() && !NeedsBase(*record);
    });
    present_.Prefetch(bases);
  }

  // Brings the cached pages up to date.
  absl::Status BecomePresent(Lsn commit) {
    for (auto record = redo_.begin(); record != redo_.end(); ++record) {
      const PageNo page = record->page;
      if (record != redo_.begin() && std::prev(record)->page == page) continue;
      if (!made_.Has(page) && !present_.cache.Has(page)) continue;
      ASSIGN_OR_RETURN(PageBytes bytes, Read(page));
      present_.cache.Put(page, std::move(bytes));
    }
    present_.position = commit;
    return absl::OkStatus();
  }

 private:
  std::vector<PageRedo>::const_iterator Find(PageNo page) const {
    const auto found = std::partition_point(redo_.begin(), redo_.end(),
                                            [page](const PageRedo& r) { return r.page < page; });
    return found != redo_.end() && found->page == page ? found : redo_.end();
  }

  PresentView& present_;
  std::vector<PageRedo> redo_;  // by page
  RecentPages made_;
};

class CachingFollower final : public RedoFollower {
 public:
  CachingFollower(PageSource* source, Lsn position, const FollowerOptions& options)
      : present_(source, position, options), capacity_(options.cache_bytes / options.page_bytes) {}

  absl::Status Begin(FollowerOptions options) {
    ASSIGN_OR_RETURN(deriver_, Deriver::Open(present_, std::move(options.tables),
                                             std::move(options.choose_alteration), options.scope));
    return absl::OkStatus();
  }

  Lsn position() const override { return present_.position; }
  std::vector<Shape> tables() const override { return deriver_->tables(); }
  absl::Status Copy(ChangeSink& sink) override { return deriver_->Copy(present_, sink); }

  void Expect(const std::vector<PageRedo>& redo) override {
    std::unordered_set<uint64_t> seen;
    std::vector<PageNo> missing;
    for (auto record = redo.begin(); record != redo.end() && missing.size() < capacity_ / 8;
         ++record) {
      if (present_.cache.Has(record->page) || !seen.insert(record->page.value()).second) continue;
      if (NeedsBase(*record)) missing.push_back(record->page);
    }
    if (missing.size() < 2) return;
    present_.Prefetch(missing);
    for (const PageNo page : missing) {
      if (!present_.Read(page).ok()) return;  // Apply reports it, if it needs the page
    }
  }

  absl::Status Apply(Lsn commit, const std::vector<PageRedo>& redo, ChangeSink& sink) override {
    std::vector<PageNo> changed;
    changed.reserve(redo.size());
    for (const PageRedo& record : redo) changed.push_back(record.page);
    NextView next(&present_, redo, capacity_);
    RETURN_IF_ERROR(deriver_->Step(present_, next, changed, sink));
    return next.BecomePresent(commit);
  }

 private:
  PresentView present_;
  const size_t capacity_;
  std::unique_ptr<Deriver> deriver_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<RedoFollower>> RedoFollower::Open(PageSource* source, Lsn position,
                                                                 FollowerOptions options) {
  if (options.page_bytes == 0) return absl::InvalidArgumentError("the page size is not set");
  auto follower = std::make_unique<CachingFollower>(source, position, options);
  RETURN_IF_ERROR(follower->Begin(std::move(options)));
  return follower;
}

}  // namespace sextant::changes
