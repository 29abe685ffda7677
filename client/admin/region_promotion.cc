// See region_promotion.h.
#include "client/admin/region_promotion.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/time/clock.h"
#include "client/admin/compute_client.h"
#include "client/admin/discovery.h"
#include "client/admin/region_readiness.h"
#include "client/admin/status_client.h"
#include "common/base/node_address.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"

namespace sextant::admin {
namespace {

constexpr absl::Duration kPoll = absl::Milliseconds(20);
constexpr absl::Duration kPollIfUnclear = absl::Milliseconds(200);
// How long the target may make no progress: before the writer is stopped, and afterwards, when it
// must also reopen its copy. Both exceed the longest pause of a mirror.
constexpr absl::Duration kCheckTimeout = absl::Seconds(10);
constexpr absl::Duration kHandOverTimeout = absl::Seconds(15);
constexpr absl::Duration kPutBackTimeout = absl::Seconds(60);
constexpr int kRoundsInHand = 4;  // of catching up, that the time limit must still have room for

// On the way to a copy that could write.
bool IsOpening(std::optional<NodePhase> phase) {
  return phase == NodePhase::kRecovering || phase == NodePhase::kChangingRole ||
         phase == NodePhase::kCopying;
}

// Whether a region that the promotion needs shows neither a writer nor a mirror. It may be busy, or
// have rejoined so recently that the others do not know its nodes.
bool IsUnclear(const absl::StatusOr<RegionViews>& views, const RegionPromotion& promotion) {
  if (!views.ok()) return !IsRefusal(views.status());
  if (views->contains("")) return false;  // The cluster has no regions.
  const auto is_unclear = [&promotion](const auto& view) {
    const bool is_needed = !promotion.is_forced || view.first == promotion.region;
    return is_needed && view.second.refusal.ok() &&
           !IsVolumeOwnerRole(rpc::RoleOf(view.second.status));
  };
  return !views->contains(promotion.region) || std::ranges::any_of(*views, is_unclear);
}

absl::StatusOr<RegionViews> PollWhileUnclear(const std::vector<std::string>& addresses,
                                             const RegionPromotion& promotion,
                                             run::Deadline deadline) {
  absl::StatusOr<RegionViews> views;
  for (run::Poll poll(deadline, kPollIfUnclear); poll.Next();) {
    views = PollRegions(addresses);
    if (!IsUnclear(views, promotion)) break;
  }
  return views;
}

// One that opens its copy will be able to write once it has.
absl::StatusOr<RegionViews> PollOnceOpen(const std::vector<std::string>& addresses,
                                         const RegionPromotion& promotion) {
  // Without a copy it is about to open one, or never will.
  const run::Deadline long_enough =
      std::min<absl::Time>(absl::Now() + kControlTimeout, promotion.deadline);
  bool is_told = false;
  while (true) {
    absl::StatusOr<RegionViews> views = PollWhileUnclear(addresses, promotion, long_enough);
    if (!views.ok()) return views;
    const auto next = views->find(promotion.region);
    const std::optional<NodePhase> phase =
        next == views->end() ? std::nullopt : rpc::PhaseOf(next->second.status);
    const bool opens = IsOpening(phase);
    if (!opens && phase != NodePhase::kWaiting) return views;
    if (absl::Now() >= (opens ? promotion.deadline : long_enough)) return views;
    if (!std::exchange(is_told, true)) {
      promotion.say(Text("region ", promotion.region, " opens its copy first"));
    }
    absl::SleepFor(kPoll);
  }
}

// Waits until the node's status is as wanted; the status then.
template <typename IsDone>
absl::StatusOr<v1::ComputeStatus> WaitFor(const std::string& address, const std::string& what,
                                          run::Deadline deadline, const IsDone& is_done) {
  std::string seen = "it does not answer";
  for (run::Poll poll(deadline, kPoll); poll.Next();) {
    const absl::StatusOr<v1::ComputeStatus> status = AskComputeNodes({address})[0];
    if (status.ok() ? is_done(*status) : IsLoginRejected(status.status())) return status;
    if (status.ok()) seen = Text(status->role(), ", ", status->phase(), ", vdl ", status->vdl());
  }
  return absl::UnavailableError(
      Text(what, " (", address, ": ", seen, "): repeat the command to continue"));
}

absl::Status WithAdvice(const absl::Status& error, const std::string& advice) {
  return absl::Status(error.code(), Text(View(error.message()), ". ", advice));
}

// The target must reach what the writer has, quickly enough to do so once more after the handover.
absl::Status CheckTarget(const RegionView& next, const RegionView& writer,
                         const RegionPromotion& promotion) {
  while (true) {
    const Instant begin = run::Now();
    ASSIGN_OR_RETURN(const v1::ComputeStatus now,
                     std::move(AskEachWhileLate({writer.address})[0].status));
    RETURN_IF_ERROR(AwaitCaughtUp(next, {.epoch = now.epoch(),
                                         .vdl = now.vdl(),
                                         .patience = kCheckTimeout,
                                         .deadline = promotion.deadline,
                                         .say = promotion.say}));
    const absl::Duration left = promotion.deadline - absl::Now();
    if (run::Now() - begin <= left / kRoundsInHand) return absl::OkStatus();
    if (left <= absl::ZeroDuration()) {
      return absl::UnavailableError(
          Text("region ", next.name, " does not catch up within --timeout-ms"));
    }
  }
}

// The region that writes ceases to; the VDL that it leaves.
absl::StatusOr<uint64_t> StopWriting(const RegionView& writer, const RegionPromotion& promotion) {
  promotion.say(Text("region ", writer.name, " stops writing"));
  RETURN_IF_ERROR(HandOver(writer.address, kControlTimeout));
  ASSIGN_OR_RETURN(const v1::ComputeStatus left,
                   WaitFor(writer.address, Text("region ", writer.name, " has not handed over yet"),
                           promotion.deadline, [](const v1::ComputeStatus& status) {
                             return rpc::IsOpenAs(status, RoleKind::kMirror);
                           }));
  return left.vdl();
}

// It may be opening its copy under the claim that was left.
absl::Status MakeWrite(const RegionView& region, bool is_forced, run::Deadline deadline,
                       uint64_t above_epoch = 0) {
  absl::StatusOr<v1::PromoteResponse> answer;
  for (run::Poll poll(deadline, kPoll); poll.Next();) {
    answer = Promote(AtNode(region.status.node(), region.address), is_forced, kControlTimeout, "",
                     above_epoch);
    if (!absl::IsUnavailable(answer.status())) break;
  }
  RETURN_IF_ERROR(answer.status());
  return WaitUntilLeads(region.address, answer->role(), deadline);
}

// Lets `before` write again after `next` has failed and before it was asked to write. No region
// has written since the handover, so `before` has every commit, even if `next` does not answer.
absl::Status PutBack(const RegionView& before, const RegionView& next, const absl::Status& why,
                     const RegionPromotion& promotion) {
  promotion.say(Text("region ", before.name, " becomes the primary again"));
  const absl::StatusOr<RegionViews> views = PollRegions({before.address});
  absl::Status back = views.status();
  const auto leads = [](const auto& view) {
    return rpc::RoleOf(view.second.status) == RoleKind::kWriter;
  };
  if (back.ok() && std::ranges::any_of(*views, leads)) {
    return WithAdvice(why, "Another promotion has begun meanwhile: see `sextant region list`");
  }
  const run::Deadline deadline = absl::Now() + kPutBackTimeout;
  if (back.ok()) back = Promote(before.address, /*is_forced=*/false, kControlTimeout).status();
  back = back.ok() ? WaitUntilLeads(before.address, NameOf(RoleKind::kWriter), deadline)
                   : MakeWrite(before, /*is_forced=*/true, deadline);
  if (back.ok())
    return WithAdvice(why, Text("Region ", before.name, " writes again, and no commit is lost"));
  return WithAdvice(
      why, Text("No region writes now (", View(back.message()), "). `sextant region promote ",
                before.name, "` makes that region writable again; add --force if region ",
                next.name, " does not answer, which loses no commit"));
}

// Once `next` was asked to write it may do so at any moment, so only a person can decide.
std::string HowToGetAWriter(const RegionView& next, const std::string& before) {
  return Text("No region writes until region ", next.name,
              " has opened: start its nodes, and repeat this command. To go back while it has not "
              "opened, stop all its nodes and run `sextant region promote ",
              before, " --force`");
}

// The region that writes ceases to, and `next` writes once it has all that the others have.
absl::Status HandOverTo(const RegionView& next, const RegionViews& views,
                        const RegionPromotion& promotion) {
  const RegionView* stopped = nullptr;
  const RegionView* furthest = &next;  // of the others, if there is one
  uint64_t vdl = 0;
  for (const auto& [name, view] : views) {
    if ((!view.writes() && !view.mirrors()) || view.outdated_by != 0) continue;
    uint64_t has = view.status.vdl();
    if (view.writes()) {
      if (const absl::Status fit = CheckTarget(next, view, promotion); !fit.ok()) {
        return WithAdvice(fit, Text("Nothing was changed: region ", name, " still writes"));
      }
      ASSIGN_OR_RETURN(has, StopWriting(view, promotion));
      stopped = &view;
    }
    if (&view != &next && (has >= vdl || furthest == &next)) furthest = &view;
    vdl = std::max(vdl, has);
  }
  promotion.say(Text("region ", next.name, " fetches the missing log, up to lsn ", vdl));
  const absl::Status ready = AwaitCaughtUp(next, {.vdl = vdl,
                                                  .patience = kHandOverTimeout,
                                                  .deadline = promotion.deadline,
                                                  .say = promotion.say});
  if (!ready.ok() && stopped != nullptr) return PutBack(*stopped, next, ready, promotion);
  if (!ready.ok()) {
    return WithAdvice(ready, Text("No region writes now: repeat this command, or run `sextant "
                                  "region promote ",
                                  furthest->name, "`"));
  }
  const absl::Status writes = MakeWrite(next, /*is_forced=*/false, promotion.deadline);
  return writes.ok() ? writes : WithAdvice(writes, HowToGetAWriter(next, furthest->name));
}

}  // namespace

absl::StatusOr<RegionView> PromoteRegion(const std::vector<std::string>& addresses,
                                         const RegionPromotion& promotion) {
  ASSIGN_OR_RETURN(const RegionViews views, PollOnceOpen(addresses, promotion));
  if (!promotion.is_forced) RETURN_IF_ERROR(FirstRefusal(views));
  const auto found = views.find(promotion.region);
  if (found == views.end()) {
    std::string known;
    for (const auto& [name, view] : views) known += " " + name;
    return absl::InvalidArgumentError(Text("no region '", promotion.region, "': there are", known));
  }
  const RegionView& next = found->second;
  if (next.writes()) return next;
  if (!next.mirrors() && !(promotion.is_forced && next.is_replaced())) {
    return absl::FailedPreconditionError(Text("region ", next.name, " cannot write now (",
                                              DoesWhat(next), "): ", next.status.detail()));
  }
  if (!promotion.is_forced) {
    for (const auto& [name, view] : views) {
      if (!view.status.role().empty()) continue;
      return absl::UnavailableError(Text("region ", name,
                                         " does not answer, and may be the primary. If it is lost, "
                                         "make sure that it stays off, and promote with --force"));
    }
  }
  const uint64_t above = std::max(promotion.above_epoch, HighestEpoch(views));
  RETURN_IF_ERROR(promotion.is_forced
                      ? MakeWrite(next, /*is_forced=*/true, promotion.deadline, above)
                      : HandOverTo(next, views, promotion));
  return next;
}

}  // namespace sextant::admin
