// See position_finder.h.
#include "sql/changes/shards/position_finder.h"

#include <algorithm>
#include <utility>

namespace sextant::changes {
namespace {

shard::CommitId MarkFor(const Part& part, size_t other) {
  const auto mark = part.marks.find(other);
  return mark != part.marks.end() ? mark->second : 0;
}

}  // namespace

void PositionFinder::Open(Part start, Lsn newest) {
  if (layout_ == nullptr || start.layout->size() > layout_->size()) layout_ = start.layout;
  const bool is_read = start.lsn >= newest && !start.is_prepare;
  logs_.push_back({.at = std::move(start), .newest = newest, .is_read = is_read});
}

void PositionFinder::Add(size_t shard, Part part) {
  Log& log = logs_[shard];
  log.is_read |= part.lsn >= log.newest && !part.is_prepare;
  if (!part.marks.empty()) log.ahead.push_back(std::move(part));
}

void PositionFinder::Step(Log& log) {
  const Part& next = log.ahead.front();
  for (const auto& [other, id] : next.marks) {
    log.at.marks[other] = id;
    log.moved.insert(other);
  }
  log.at.lsn = next.lsn;
  log.at.layout = next.layout;
  if (next.layout->size() > layout_->size()) layout_ = next.layout;
  log.ahead.pop_front();
}

bool PositionFinder::CatchUp(size_t shard, size_t other) {
  Log& log = logs_[shard];
  const shard::CommitId id = MarkFor(logs_[other].at, shard);
  const auto has_it = [other, id](const Part& part) { return MarkFor(part, other) == id; };
  if (id == 0 || std::ranges::none_of(log.ahead, has_it)) return false;
  while (!has_it(log.at)) Step(log);
  return true;
}

// True: a log has moved.
bool PositionFinder::AdvanceOnce(std::set<size_t>* wanted) {
  // Until it has joined, a new shard has the marks of the shard that it is a copy of.
  for (size_t shard = 0; shard < logs_.size(); ++shard) {
    Log& log = logs_[shard];
    if (log.at.layout->size() == layout_->size()) continue;
    if (!log.ahead.empty()) {
      Step(log);
      return true;
    }
    wanted->insert(shard);
  }
  if (!wanted->empty()) return false;
  for (size_t a = 0; a < logs_.size(); ++a) {
    for (size_t b = 0; b < a; ++b) {
      if (MarkFor(logs_[a].at, b) == MarkFor(logs_[b].at, a)) continue;
      if (CatchUp(a, b) || CatchUp(b, a)) return true;
      // Release a761f1c marks only the home, so marks that no log explains are older than the
      // start.
      const bool is_new = logs_[a].moved.contains(b) || logs_[b].moved.contains(a);
      for (const size_t shard : {a, b}) {
        if (is_new || !logs_[shard].is_read) wanted->insert(shard);
      }
    }
  }
  return false;
}

std::set<size_t> PositionFinder::Advance() {
  std::set<size_t> wanted;
  while (AdvanceOnce(&wanted)) wanted.clear();
  return wanted;
}

Position PositionFinder::position() const {
  Position position;
  for (const Log& log : logs_) position.push_back(log.at.lsn);
  return position;
}

}  // namespace sextant::changes
