// The moves between the phases of a recovery, in all its variants. Core.
#pragma once

#include <algorithm>
#include <utility>

#include "common/recovery/recovery.h"

namespace sextant::compute {

constexpr bool IsAllowedMove(Recovery::Phase from, Recovery::Phase to) {
  using Phase = Recovery::Phase;
  constexpr std::pair<Phase, Phase> kMoves[] = {
      {Phase::kDiscover, Phase::kFence},
      {Phase::kFence, Phase::kReadTail},
      {Phase::kReadTail, Phase::kWriteBack},
      {Phase::kWriteBack, Phase::kTruncate},
      {Phase::kTruncate, Phase::kOpen},
      // The members or the truncations have turned out to be others.
      {Phase::kFence, Phase::kFence},
      {Phase::kReadTail, Phase::kFence},
      // That can also happen here, or no member can show a record any more.
      {Phase::kWriteBack, Phase::kFence},
      // A late member's log starts above the point that was read from.
      {Phase::kReadTail, Phase::kReadTail},
      // A mirror that copies pages, or first takes the memberships over, writes nothing back.
      {Phase::kFence, Phase::kTruncate},
      {Phase::kReadTail, Phase::kTruncate},
      // After that takeover, it asks again how far the logs reach.
      {Phase::kTruncate, Phase::kFence},
  };
  // A rival or a loss can end any attempt, but nothing follows the end of the recovery.
  if (to == Phase::kDiscover || to == Phase::kFailed) return from < Phase::kOpen;
  return std::ranges::count(kMoves, std::pair(from, to)) > 0;
}

}  // namespace sextant::compute
