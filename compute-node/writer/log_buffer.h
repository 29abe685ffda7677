// LogBuffer: turns mini-transactions into batches, one open batch per protection group. Core.
//
// It gives each record its three back links, encodes it once into its group's batch, and says when
// a batch may be sealed (docs/design/protocol.md, "When a batch leaves"). A batch fills up while it
// waits (boxcarring). Batches of a group are sealed in LSN order. A mini-transaction may span
// groups and batches; only its last record is a consistency point (CPL).
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/types/span.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/log/batch.h"
#include "common/log/lsn.h"
#include "common/page/delta.h"
#include "common/volume/descriptor.h"

namespace sextant::compute {

// Consecutive records of one mini-transaction that lie in one protection group, named by the last.
struct PgRun {
  PgId pg;
  Lsn last;
  bool operator==(const PgRun&) const = default;
};
using PgRuns = absl::InlinedVector<PgRun, 2>;

class LogBuffer {
 public:
  struct Options {
    // WriterOptions explains these.
    std::optional<int> max_batches_in_flight = {};
    std::optional<uint64_t> min_overlap_bytes = {};
    uint64_t max_batch_bytes = 256 * 1024;
  };
  // `last_lsn`: the volume's last record; `pg_tails`: each protection group's.
  LogBuffer(const volume::Descriptor& volume, VolumeEpoch epoch, Lsn last_lsn,
            const std::vector<Lsn>& pg_tails, Options options);

  // The volume has grown to this, by groups without a record.
  void Grow(const volume::Geometry& geometry);

  // Records of one mini-transaction, or of one part of it; the i-th gets first_lsn + i. The last
  // one of the last part is the CPL. Returns the runs in LSN order.
  PgRuns Append(absl::Span<const page::PageChange> changes, Lsn first_lsn, bool is_last = true);

  // Whether the group has records to send, and they are not to wait for what is in flight.
  bool MaySeal(PgId pg, Instant now = {}) const;
  // Seals the group's oldest batch. `header`: all but what describes the records.
  log::EncodedBatch Seal(PgId pg, const log::BatchHeader& header, Instant now = {});
  // A batch without records.
  log::EncodedBatch SealHeartbeat(PgId pg, const log::BatchHeader& header) const;
  // `scls` says how far each member of the group has stored its records.
  void Stored(PgId pg, absl::Span<const Lsn> scls);
  // The group's records through `pgcl` are on a write quorum.
  void QuorumReached(PgId pg, Lsn pgcl);

  // Highest LSN allocated and highest LSN sealed in the group.
  Lsn last_lsn(PgId pg) const { return groups_[pg.value()].last; }
  Lsn last_sealed(PgId pg) const { return groups_[pg.value()].last_sealed; }
  // Nothing of the group waits to be sealed or for its quorum.
  bool IsIdle(PgId pg) const;
  // Bytes of encoded records that are not yet on a write quorum, over all groups.
  uint64_t unacked_bytes() const { return unacked_bytes_; }
  // Bytes of records encoded since the start.
  uint64_t encoded_bytes() const { return encoded_bytes_; }

 private:
  struct InFlight {
    Lsn last;
    uint64_t bytes;
  };
  struct Group {
    Lsn last;
    Lsn last_sealed;
    std::deque<log::BatchBuilder> open;  // the back one is filling, those before it are full
    std::deque<InFlight> in_flight;
    uint64_t bytes_in_flight = 0;
    Instant next_turn = {};  // A small batch need not wait beyond this time.
  };
  void AddRecord(Group* group, PgId pg, const log::RecordHeader& header, std::string_view payload);

  volume::Descriptor volume_;
  VolumeEpoch epoch_;
  Options options_;
  Lsn last_lsn_;
  std::vector<Group> groups_;
  uint64_t unacked_bytes_ = 0;
  uint64_t encoded_bytes_ = 0;
};

}  // namespace sextant::compute
