// PositionFinder finds the first position at or above any LSNs of the shards. Core.
//
// Two shards have the same commits if each has the same mark for the other. Otherwise one of them
// is behind, and meets the other's mark further on in its log.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <set>
#include <vector>

#include "sql/changes/shards/part.h"

namespace sextant::changes {

class PositionFinder {
 public:
  // Adds the next shard, with the part at which its log was opened. `newest` is its VDL, read after
  // the other logs were opened. So it covers the prepares of all commits that those begin behind.
  void Open(Part start, Lsn newest);
  void Add(size_t shard, Part part);

  // Moves on as far as it must. Returns the shards of whose logs more may be needed. If there are
  // none, and all shards of layout() are open, position() is the result.
  std::set<size_t> Advance();
  const std::shared_ptr<const Layout>& layout() const { return layout_; }
  Position position() const;

 private:
  struct Log {
    Part at;                 // with all marks
    std::set<size_t> moved;  // the marks that are newer than the start
    std::deque<Part> ahead;  // those with marks
    Lsn newest;
    bool is_read = false;  // through every commit that a start may have a part of
  };

  void Step(Log& log);
  // Moves the shard to the other's mark. False: it has not met that.
  bool CatchUp(size_t shard, size_t other);
  bool AdvanceOnce(std::set<size_t>* wanted);

  std::vector<Log> logs_;
  std::shared_ptr<const Layout> layout_;  // the largest that a log is at
};

}  // namespace sextant::changes
