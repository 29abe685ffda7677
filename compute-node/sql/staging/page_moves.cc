// See page_moves.h.
#include "compute-node/sql/staging/page_moves.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/base/status.h"
#include "compute-node/sql/space/free_list.h"
#include "sql/changes/btree.h"
#include "sql/sqlite/page_one.h"

namespace sextant::sql {
namespace {

class MoveSearch {
 public:
  MoveSearch(const MoveQuestion& question, std::string page_one)
      : question_(question), page_one_(std::move(page_one)) {
    for (const PageNo page : question.changed) {
      if (!question.stageable.Has(page)) missing_.Add(page);
    }
  }

  absl::StatusOr<PageMoves> Run() {
    ASSIGN_OR_RETURN(std::vector<PageNo> roots, ReadTreeRoots(question_.read));
    std::ranges::stable_partition(roots, [&](PageNo root) { return question_.changed.Has(root); });
    // SQLite overwrites a value of the same size in place. Only then can a changed page lie below
    // an unchanged leaf or overflow page, so the first walk reads none of those.
    for (const bool reads_all : {false, true}) {
      reads_all_ = reads_all;
      seen_ = {};
      for (const PageNo root : roots) {
        if (missing_.size() <= question_.max_in_place) return std::move(moves_);
        leaf_depth_ = std::nullopt;
        RETURN_IF_ERROR(VisitNode(root, 0).status());
      }
    }
    if (const auto lost = missing_.First()) return DamagedAt(*lost, "it is neither used nor free");
    return std::move(moves_);
  }

 private:
  enum class Kind { kRoot, kNode, kOverflow };

  bool IsUsable(PageNo page) const {
    return page.value() < DatabasePages(page_one_) && !question_.free.Has(page) &&
           page != LockBytePage(page_one_.size()) && page != PointerMapOf(page_one_, page);
  }

  absl::StatusOr<std::vector<TreeLink>> ReadLinks(PageNo page, bool is_overflow) {
    if (!seen_.Add(page)) return DamagedAt(page, "two links lead to it");
    ASSIGN_OR_RETURN(const std::string bytes, question_.read(page));
    ASSIGN_OR_RETURN(auto links, LinksOfPage(page, bytes, is_overflow, UsableBytes(page_one_)));
    for (const TreeLink& link : links) {
      if (!IsUsable(link.to)) return DamagedAt(page, "it links to a page that is not in use");
    }
    return links;
  }

  // `depth` is that of the page which has the link.
  bool Follows(const TreeLink& link, int depth) const {
    return reads_all_ || question_.changed.Has(link.to) ||
           (!link.is_to_overflow() && leaf_depth_ != depth + 1);
  }

  // This and the next two return whether the page moves.
  absl::StatusOr<bool> VisitNode(PageNo page, int depth) {
    if (depth > changes::kMaxDepth) return DamagedAt(page, "its b-tree is too deep");
    ASSIGN_OR_RETURN(const std::vector<TreeLink> links, ReadLinks(page, false));
    if (std::ranges::all_of(links, &TreeLink::is_to_overflow)) leaf_depth_ = depth;
    bool has_moved_child = false;
    bool has_prefetched = false;
    for (const TreeLink& link : links) {
      if (leaf_depth_ && !std::exchange(has_prefetched, true)) Prefetch(links, depth);
      if (!Follows(link, depth)) continue;
      ASSIGN_OR_RETURN(const bool moves,
                       link.is_to_overflow() ? VisitChain(link) : VisitNode(link.to, depth + 1));
      has_moved_child |= moves;
    }
    return Decide(page, depth == 0 ? Kind::kRoot : Kind::kNode, has_moved_child);
  }

  absl::StatusOr<bool> VisitChain(const TreeLink& first) {
    std::vector<PageNo> chain;
    for (std::vector<TreeLink> next = {first}; !next.empty() && Follows(next[0], 0);) {
      chain.push_back(next[0].to);
      ASSIGN_OR_RETURN(next, ReadLinks(chain.back(), true));
    }
    bool moves = false;
    for (; !chain.empty(); chain.pop_back()) moves = Decide(chain.back(), Kind::kOverflow, moves);
    return moves;
  }

  bool Decide(PageNo page, Kind kind, bool has_moved_child) {
    missing_.Remove(page);
    const bool stays =
        kind == Kind::kRoot || page == question_.pinned || question_.stageable.Has(page);
    const bool moves = !stays && (has_moved_child || question_.changed.Has(page));
    if (!moves && !has_moved_child) return false;
    moves_.relinked.Add(page);
    if (kind == Kind::kOverflow) moves_.overflow.Add(page);
    if (moves) moves_.moved.Add(page);
    return moves;
  }

  void Prefetch(const std::vector<TreeLink>& links, int depth) const {
    std::vector<PageNo> pages;
    for (const TreeLink& link : links) {
      if (Follows(link, depth) && !question_.changed.Has(link.to)) pages.push_back(link.to);
    }
    if (!pages.empty()) question_.prefetch(pages);
  }

  const MoveQuestion& question_;
  const std::string page_one_;
  PageSet missing_;  // changed, used by the old state, and not found yet
  PageSet seen_;
  bool reads_all_ = false;
  std::optional<int> leaf_depth_;  // of the current b-tree
  PageMoves moves_;
};

}  // namespace

absl::StatusOr<PageMoves> ChooseMoves(const MoveQuestion& question) {
  ASSIGN_OR_RETURN(std::string page_one, question.read(kPageOne));
  return MoveSearch(question, std::move(page_one)).Run();
}

}  // namespace sextant::sql
