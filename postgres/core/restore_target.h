// RestoreTarget: the state that a restore is to reach, as a user writes it. Core.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "postgres/core/wal_decoder.h"

namespace sextant::postgres {

// At most one field is set. None stands for the end of the WAL.
struct RestoreTarget {
  std::optional<absl::Time> time;
  std::optional<WalLsn> lsn;
  std::string restore_point;

  // Whether the restored WAL ends before this record. A restore point must have become an LSN.
  bool Excludes(const WalRecord& record) const;
  // Whether it may end after this record. A time ends at a commit, because DROP DATABASE takes
  // effect before its own commit, in records that have no time.
  bool MayEndAfter(const WalRecord& record) const;
};

// Takes a timestamp of PostgreSQL or RFC 3339, a time before `now` ("-1d12h"), or an LSN.
absl::StatusOr<RestoreTarget> ParseAsOf(std::string_view text, absl::Time now);

}  // namespace sextant::postgres
