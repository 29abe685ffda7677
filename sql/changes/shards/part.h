// What one shard's log says about the commits of its database, and positions in all logs together.
// docs/design/changes.md, "Shards". Core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/log/lsn.h"
#include "sql/changes/change.h"
#include "sql/shard/commit/step.h"
#include "sql/shard/shard_map.h"

namespace sextant::changes {

// By the other shard, the id of a commit together with it.
using Marks = std::map<size_t, shard::CommitId>;

struct Layout {
  shard::ShardMap map;
  std::map<size_t, Lsn> origins;  // by shard, a commit from before it joined; none: LSN 0

  size_t size() const { return map.shards.size(); }
};

// One commit of one shard's log.
struct Part {
  Lsn lsn;
  std::optional<absl::Time> time = {};
  // Of a commit across shards: its home names all others, and each of those names the home. The
  // part at which a log is opened has all marks that are stored there.
  Marks marks = {};
  std::shared_ptr<const Layout> layout;  // after the commit
  bool is_prepare = false;
};
struct PartEnd {};
// The stream is to end, so the later parts are wanted only to complete commits of other shards.
struct PastEnd {};
// A log is a Part, its changes and a PartEnd for each commit, with at most one PastEnd in between.
using LogEvent = std::variant<Part, SchemaChange, RowChange, PartEnd, PastEnd>;

// What one shard is to tell: the rows of its slots, and those of copied tables if it is shard 0.
// A split's copy and its sweep change only other rows.
class OwnShare {
 public:
  explicit OwnShare(size_t shard) : shard_(shard) {}

  // Precedes the changes of each commit. `layout` is that after it.
  void Begin(const std::shared_ptr<const Layout>& layout);
  void Note(const SchemaChange& change);
  // Empty: nothing of the change.
  absl::StatusOr<std::optional<RowChange>> Of(RowChange change);

 private:
  struct Key {
    std::optional<size_t> column;  // empty: the table is copied
    sql::Collation collation = sql::Collation::kBinary;
  };
  absl::StatusOr<Key> KeyOf(const Shape& table);

  const size_t shard_;
  std::shared_ptr<const Layout> layout_;
  std::map<Shape, Key> keys_;  // in that layout
  // A commit may empty a table and give it another key, which says nothing about the old rows. So
  // if it changes the layout, these are the tables of which the shard had only its own rows.
  std::set<std::string> had_own_rows_;
};

// An LSN for each shard, such that every commit is before it on all its shards or on none.
using Position = std::vector<Lsn>;

// It rises with every commit, and is the LSN if there is one shard.
uint64_t SumOf(const Position& position);
// "10001714.20000331-65f8b986". Other LSNs are unlikely to be a position, hence the checksum.
std::string PositionText(const Position& position);
absl::StatusOr<Position> ParsePosition(std::string_view text);

}  // namespace sextant::changes
