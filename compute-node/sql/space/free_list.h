// SQLite's list of free pages: https://www.sqlite.org/fileformat2.html, section 1.5.
//
// Page one links to a chain of trunks, and each trunk lists leaves. SQLite never reads a leaf, so a
// leaf may hold any bytes. Pages count from zero here, as in a volume.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/base/ids.h"
#include "compute-node/pages/page_volume.h"

namespace sextant::sql {

// The page of SQLite's lock byte. It is neither used nor free, and holds the archive's setting.
PageNo LockBytePage(size_t page_bytes);
// The bytes of a page without the reserved ones at its end.
uint32_t UsableBytes(std::string_view page_one);

// A page number as SQLite stores it, in four bytes. Empty: no page.
std::optional<PageNo> ReadPageLink(const char* from);
void WritePageLink(char* to, std::optional<PageNo> page);

struct Trunk {
  std::optional<PageNo> next;
  std::vector<PageNo> leaves;
};

size_t MaxLeavesOfTrunk(std::string_view page_one);
std::string EncodeTrunk(const Trunk& trunk, size_t page_bytes);
std::optional<PageNo> FirstTrunk(std::string_view page_one);
// `count` includes the trunks.
void SetFreeList(char* page_one, std::optional<PageNo> first_trunk, uint64_t count);

// One state of a database.
struct DatabaseState {
  std::string_view page_one;
  std::function<absl::StatusOr<compute::PageRef>(PageNo)> read;
};

// Walks the trunks of a database that changes meanwhile.
//
// An unchanged trunk may have left the list, because SQLite frees and cuts off pages without
// writing them. Only a path from page one proves that its leaves are free. The cursor keeps that
// path, and reads again only the part of it that has changed.
class TrunkCursor {
 public:
  struct Found {
    Lsn lsn;
    std::vector<PageNo> leaves;
  };

  bool is_at_start() const { return path_.empty(); }
  void Restart();
  // Moves to the next trunk. Empty: there is none. DATA_LOSS: the list is damaged.
  absl::StatusOr<std::optional<Found>> Next(const DatabaseState& state);
  // Moves to a later state, in which no other pages than `changed` differ. The cursor restarts
  // unless its trunk is unchanged and proven to be in the list.
  void Follow(const DatabaseState& state, const std::set<PageNo>& changed);

 private:
  PageNo PopFront();

  std::deque<PageNo> path_;  // from the first trunk through the current one
  std::set<PageNo> on_path_;
  std::optional<PageNo> next_;
};

}  // namespace sextant::sql
