// ConsumerPositions: from which commit on the log is kept for the consumers of the binlog. Core.
//
// Any consumer's last file is kept until `retain` after the first write that it has missed. A named
// consumer's log is kept within its own limits. docs/design/changes.md, "Keeping positions".
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/log/lsn.h"

namespace sextant::compute {

struct ConsumerPosition {
  Lsn unconfirmed;  // it may need the commits after this one
  Lsn sent;
};

struct NamedConsumer {
  std::string name;
  absl::Duration keep;
  uint64_t max_bytes = 0;
  ConsumerPosition position;  // zeros: it has none yet
};

class ConsumerPositions {
 public:
  explicit ConsumerPositions(absl::Duration retain) : retain_(retain) {}

  // As the database stores them. A position that was reported since stays. One that has none yet
  // begins at `start`.
  void SetNamed(const std::vector<NamedConsumer>& stored, ConsumerPosition start);
  // `file`: it has the last events that were sent.
  void Report(const std::string& name, Lsn file, ConsumerPosition position);

  // --- the log
  // The commits that follow are those after `after`, which counts as a write.
  void BeginLog(Lsn after);
  // Not `is_write`: the node has made it for its own upkeep, and no consumer misses it. A commit
  // without a time gets the next one that is known.
  void AddCommit(Lsn lsn, uint64_t bytes, std::optional<absl::Time> time, bool is_write);
  // The time of this `length` after `begin` may not have passed, and counts towards no limit.
  void SetPause(absl::Time begin, absl::Duration length) {
    pause_begin_ = begin;
    pause_ = length;
  }

  // Lets go of what has exceeded its limit, or lies below `floor` and is gone. `has_all`: the log
  // was added to its end.
  void Expire(Lsn floor, absl::Time now, bool has_all);
  std::optional<Lsn> KeptFrom() const;
  // What each consumer keeps, unless it is lost below `floor`. Those without a name share "".
  std::map<std::string, Lsn> NamedHolds(Lsn floor) const;
  bool has_named() const { return !named_.empty(); }
  bool HasNamed(const std::string& name) const { return named_.contains(name); }

  // Those that were sent writes since their positions were stored.
  std::vector<NamedConsumer> Unstored() const;
  struct Status {
    NamedConsumer consumer;
    uint64_t kept_bytes = 0, lag_bytes = 0;
    absl::Duration lag;
  };
  std::vector<Status> List(absl::Time now) const;

 private:
  struct LastFile {
    Lsn sent;
    std::optional<absl::Time> missed_at;
  };
  struct Named {
    NamedConsumer now;
    Lsn stored_sent;
  };
  // Consecutive commits. Older spans are longer, so that answers are right to about a thirtieth.
  struct Span {
    Lsn after;
    Lsn last_write;  // in it or before it
    uint64_t bytes_before = 0;
    absl::Time time;  // of its first commit; infinite: it is not known yet
  };

  void MergeSpans();
  Lsn OldestWithin(const NamedConsumer& limits, absl::Time now) const;
  uint64_t BytesAfter(Lsn lsn) const;

  const absl::Duration retain_;
  std::map<Lsn, LastFile> last_files_;
  std::map<std::string, Named> named_;
  std::deque<Span> spans_;  // only while there are named consumers
  size_t merged_spans_ = 0;
  Lsn newest_, last_write_;
  uint64_t bytes_ = 0;
  absl::Time pause_begin_;
  absl::Duration pause_;
};

}  // namespace sextant::compute
