// OpenReadPoints: the LSNs at which views and page fetches of this node read, on the writer and on
// readers.
//
// A caller first asks for head() or vdl() and opens its view a moment later. Grace points cover
// that gap: they follow VDL in a few steps, and each stays open for the grace period.
//
// The floor is the lowest LSN that can still be read. A point below it holds nothing.
//
// Work that makes progress renews its point. The writer ends no point for its age while a recent
// renewal lies at or below it (volume/read_holds.h).
//
// Thread-safety: the volume's mutex guards it. CheckKept needs no lock. A view takes the mutex when
// it is destroyed.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/instant.h"
#include "compute-node/pages/page_volume.h"

namespace sextant::compute {

class Writer;

// The last progress at a read point.
struct Renewal {
  std::string work;
  Instant at;
};
using Renewals = std::map<Lsn, Renewal>;

class OpenReadPoints {
 public:
  // `read_timeout` is how long a new view waits for a page.
  OpenReadPoints(std::mutex* mutex, absl::Duration read_timeout, absl::Duration grace)
      : mutex_(*mutex), read_timeout_(read_timeout), grace_period_(grace) {}

  // On the writer, before the first point is opened. Every point then holds the PGMRPL of `writer`
  // back, and PGMRPL is the floor.
  void HoldIn(Writer* writer) { writer_ = writer; }

  // OUT_OF_RANGE: `read_point` is below the floor.
  absl::StatusOr<std::unique_ptr<ReadView>> OpenView(Lsn read_point, bool is_of_archive = false);
  void Open(Lsn lsn);
  void Close(Lsn lsn);

  // Whether the next grace point is due. The caller then calls AddGracePoint.
  bool IsGraceStepDue(Instant now) const { return now >= next_grace_; }
  void AddGracePoint(Lsn vdl, Instant now);

  // The lowest point at or above the floor, of views and fetches, and of the grace points.
  std::optional<Lsn> LowestOpen(Lsn from = {}) const;
  std::optional<Lsn> LowestGrace() const;
  std::optional<Lsn> LowestOfArchive() const;

  // `lsn` need not be open here: the writer also takes the renewals of its readers.
  void Renew(Lsn lsn, std::string_view work, Instant now);
  // The points at or above the floor that were renewed within that time, in ascending order.
  std::vector<Lsn> RenewedWithin(absl::Duration time, Instant now) const;
  // Those of the points that are open here, at or above the floor.
  Renewals OpenRenewals() const;

  Lsn floor() const;
  // Sets the floor that CheckKept sees. On a reader that is the only floor.
  void PublishFloor(Lsn floor) { published_floor_.store(floor.value(), std::memory_order_release); }
  // OUT_OF_RANGE: snapshot too old.
  absl::Status CheckKept(Lsn read_point) const;

 private:
  class View;

  std::mutex& mutex_;
  const absl::Duration read_timeout_, grace_period_;
  Writer* writer_ = nullptr;  // null on a reader
  std::atomic<uint64_t> published_floor_{0};
  std::map<Lsn, int> open_;  // with their counts
  std::multiset<Lsn> of_archive_;
  Renewals renewals_;
  std::vector<Lsn> grace_;  // ascending
  Instant next_grace_;
};

}  // namespace sextant::compute
