// BranchOrigin: the database and the commit from which a branch begins. Core.
//
// It never changes, and every compute node of the branch gets it as a flag.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "common/base/database.h"
#include "common/base/text.h"
#include "common/log/lsn.h"

namespace sextant::volume {

inline constexpr std::string_view kBranchHoldPrefix = "branch/";

struct BranchOrigin {
  std::string parent;
  VolumeId volume;  // A later database of the parent's name has another one.
  Lsn lsn;

  // The named consumer for which the parent keeps that commit. With the LSN in it, a late release
  // cannot hit a later branch of the same name.
  std::string HoldOf(std::string_view branch) const {
    return Text(kBranchHoldPrefix, branch, "/", lsn);
  }
  std::string ToText() const { return Text(parent, ":", FormatVolumeId(volume), ":", lsn); }
};

// The inverse of ToText.
inline std::optional<BranchOrigin> ParseBranchOrigin(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, ':');
  uint64_t lsn = 0;
  if (parts.size() != 3 || !CheckDatabaseName(parts[0]).ok() || !absl::SimpleAtoi(parts[2], &lsn)) {
    return std::nullopt;
  }
  const std::optional<VolumeId> volume = ParseVolumeId(parts[1]);
  if (!volume.has_value()) return std::nullopt;
  return BranchOrigin{parts[0], *volume, Lsn(lsn)};
}

// What a cluster records of a branch.
struct Branch {
  BranchOrigin origin;
  int64_t expires = 0;  // in Unix seconds; 0: never

  bool IsExpiredAt(absl::Time now) const {
    return expires != 0 && now >= absl::FromUnixSeconds(expires);
  }
};

}  // namespace sextant::volume
