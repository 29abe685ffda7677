// Damage at rest: what happens to a disk's bytes behind the node's back. See sim_disk.h.
#include <algorithm>
#include <set>

#include "storage-node/store/store_codec.h"
#include "tests/simulation/disk/sim_disk.h"

namespace sextant::simulation {

using storage::LogPosition;

std::vector<LogPosition> SimDisk::Positions(SegmentId segment) {
  std::set<LogPosition> positions = PositionsInJournal(segment);
  for (const auto& [position, batch] : image_[segment].log) positions.insert(position);
  return {positions.begin(), positions.end()};
}

LogPosition SimDisk::DrawFrom(const std::vector<LogPosition>& positions) {
  // Recent batches matter most: half of the draws are among the last eight.
  const size_t back =
      sim_.rng.Below(sim_.rng.OneIn(2) ? positions.size() : std::min<size_t>(8, positions.size()));
  return positions[positions.size() - 1 - back];
}

std::optional<LogPosition> SimDisk::DrawPosition(SegmentId segment) {
  std::vector<LogPosition> positions = Positions(segment);
  const std::set<LogPosition> journaled = PositionsInJournal(segment);
  std::erase_if(positions, [&](LogPosition position) { return journaled.contains(position); });
  if (positions.empty()) return std::nullopt;
  return DrawFrom(positions);
}

void SimDisk::Injure(SegmentId segment, LogPosition position) {
  injured_.emplace(segment, position);
  observer_.LogInjured(node_, segment, position);
}

bool SimDisk::FlipBit(SegmentId segment) {
  const auto position = DrawPosition(segment);
  if (!position.has_value()) return false;
  auto& batch = image_[segment].log[*position];
  std::string bytes = *batch;  // others share the original
  const size_t bit = sim_.rng.Below(bytes.size() * 8);
  bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
  batch = std::make_shared<const std::string>(std::move(bytes));
  sim_.Count(Fault::kBitFlipped);
  sim_.Tell("node ", node_, " pg ", segment.pg, ": a bit flipped at position ", *position);
  Injure(segment, *position);
  return true;
}

bool SimDisk::LoseSuffix(SegmentId segment) {
  const std::vector<LogPosition> positions = Positions(segment);
  if (!positions.empty()) LoseFrom(segment, DrawFrom(positions));
  return !positions.empty();
}

bool SimDisk::LoseEnd(SegmentId segment, size_t batches) {
  const std::vector<LogPosition> positions = Positions(segment);
  if (positions.empty() || batches == 0) return false;
  LoseFrom(segment, positions[positions.size() - std::min(batches, positions.size())]);
  return true;
}

void SimDisk::LoseFrom(SegmentId segment, LogPosition position) {
  auto& log = image_[segment].log;
  sim_.Count(Fault::kLogSuffixLost);
  sim_.Tell("node ", node_, " pg ", segment.pg, ": log lost from position ", position, " on");
  for (auto it = log.lower_bound(position); it != log.end();) {
    const LogPosition lost = it->first;
    it = log.erase(it);
    Injure(segment, lost);
  }
  DamageFramesFrom(segment, position);
}

bool SimDisk::LoseMiddle(SegmentId segment) {
  const auto position = DrawPosition(segment);
  if (!position.has_value()) return false;
  sim_.Count(Fault::kLogMiddleLost);
  sim_.Tell("node ", node_, " pg ", segment.pg, ": log lost at position ", *position);
  image_[segment].log.erase(*position);
  Injure(segment, *position);
  return true;
}

// The bytes meant for one position are found at another, whose own are gone; their own place is as
// it was before they were written: empty.
bool SimDisk::Misdirect(SegmentId segment) {
  const auto from = DrawPosition(segment);
  if (!from.has_value()) return false;
  SegmentId victim = segment;
  if (sim_.rng.OneIn(2)) {  // perhaps in another segment
    auto it = image_.begin();
    std::advance(it, static_cast<ptrdiff_t>(sim_.rng.Below(image_.size())));
    victim = it->first;
  }
  const auto to = DrawPosition(victim);
  if (!to.has_value() || (victim == segment && *to == *from)) return false;
  image_[victim].log[*to] = image_[segment].log[*from];
  image_[segment].log.erase(*from);
  sim_.Count(Fault::kWriteMisdirected);
  sim_.Tell("node ", node_, ": batch ", *from, " of pg ", segment.pg, " went to ", *to, " of pg ",
            victim.pg);
  Injure(segment, *from);
  Injure(victim, *to);
  // Where it counts it may be by chance: one that had gone astray before may have come home.
  observer_.LogAppeared(node_, {victim, *to, image_[victim].log[*to]});
  return true;
}

bool SimDisk::DamagePage(SegmentId segment) {
  auto& pages = image_[segment].pages;
  if (pages.empty()) return false;
  auto it = pages.begin();
  std::advance(it, static_cast<ptrdiff_t>(sim_.rng.Below(pages.size())));
  if (it->second.bytes.empty()) return false;  // of a lost table
  if (sim_.rng.OneIn(2)) {
    std::string& bytes = it->second.bytes;
    bytes[sim_.rng.Below(bytes.size())] ^= 1;
  } else {  // another page's version lies here
    auto other = pages.begin();
    std::advance(other, static_cast<ptrdiff_t>(sim_.rng.Below(pages.size())));
    if (other == it) return false;
    it->second = other->second;
  }
  sim_.Count(Fault::kPageDamaged);
  sim_.Tell("node ", node_, " pg ", segment.pg, ": stored version of page ", it->first.first,
            " at lsn ", it->first.second, " damaged");
  return true;
}

bool SimDisk::LoseTable(SegmentId segment) {
  auto& pages = image_[segment].pages;
  if (pages.empty()) return false;
  auto it = pages.begin();
  std::advance(it, static_cast<ptrdiff_t>(sim_.rng.Below(pages.size())));
  size_t left = 1 + sim_.rng.Below(20);
  sim_.Count(Fault::kPageTableLost);
  sim_.Tell("node ", node_, " pg ", segment.pg, ": a table with up to ", left,
            " versions from page ", it->first.first, " on is lost");
  for (; left > 0 && it != pages.end(); --left, ++it) {
    it->second.bytes.clear();  // what stands in its place cannot be read
    lost_.push_back({segment, it->first.first, it->first.second});
  }
  return true;
}

void SimDisk::LosePageWrites() {
  std::set<std::pair<SegmentId, PageKey>> seen;
  for (PageUndo& undo : unflushed_) {
    auto& pages = image_[undo.segment].pages;
    // The first undo of a version says what lies on the platter.
    const bool is_first = seen.insert({undo.segment, undo.key}).second;
    if (!is_first || !pages.contains(undo.key) || !sim_.Happens(plan.lose_page_write_one_in)) {
      continue;
    }
    sim_.Count(Fault::kPageWriteLost);
    sim_.Tell("node ", node_, " pg ", undo.segment.pg, ": version of page ", undo.key.first,
              " at lsn ", undo.key.second, " never written");
    if (undo.before.has_value()) {
      pages[undo.key] = *std::move(undo.before);
    } else {
      pages.erase(undo.key);
      never_written_.insert({undo.segment, undo.key.first});
    }
  }
}

bool SimDisk::HasFlushedVersion(SegmentId segment, PageNo page, Lsn from, Lsn through) const {
  const PageKey first(page, from), last(page, through);
  std::set<PageKey> touched;  // since the flush: a crash makes of them what they were then
  for (const PageUndo& undo : unflushed_) {
    if (undo.segment != segment || undo.key < first || undo.key > last) continue;
    if (touched.insert(undo.key).second && undo.before.has_value()) return true;
  }
  const auto files = image_.find(segment);
  if (files == image_.end()) return false;
  const auto& pages = files->second.pages;
  for (auto it = pages.lower_bound(first); it != pages.end() && it->first <= last; ++it) {
    if (!touched.contains(it->first)) return true;
  }
  return false;
}

bool SimDisk::HasDamagedPage(SegmentId segment) const {
  const auto files = image_.find(segment);
  if (files == image_.end()) return false;
  return std::ranges::any_of(files->second.pages, [&](const auto& entry) {
    const auto& [key, stored] = entry;
    return !storage::CheckPage(segment, key.first, key.second, stored.crc, stored.bytes).ok();
  });
}

void SimDisk::LoseAll() {
  sim_.Count(Fault::kDiskLost);
  sim_.Tell("node ", node_, ": disk lost");
  image_.clear();
  journal_.files.clear();
  journal_.set_aside.clear();
  injured_.clear();
  remains_.clear();
  directory_ = directory_.Next();
  unflushed_.clear();
  unsynced_.reset();
  lost_.clear();
  observer_.DiskLost(node_);
}

}  // namespace sextant::simulation
