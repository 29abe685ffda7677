// See region_readiness.h.
#include "client/admin/region_readiness.h"

#include <algorithm>
#include <tuple>
#include <vector>

#include "absl/strings/str_join.h"
#include "client/admin/status_client.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"
#include "common/rpc/status_wire.h"
#include "common/run/poll.h"

namespace sextant::admin {
namespace {

constexpr absl::Duration kPollInterval = absl::Milliseconds(20);
constexpr absl::Duration kTellEvery = absl::Seconds(2);

// During a change both members must work, because a quorum is needed with each of them.
std::string WhyNoWriteQuorum(const v1::PgProgress& pg, const std::set<std::string>& silent) {
  std::set<std::string> places;  // by the member that had it before any change
  std::vector<std::string> causes;
  for (const v1::MemberProgress& member : pg.members()) {
    const bool works = rpc::StateOf(member) == MemberState::kStreaming ||
                       rpc::StateOf(member) == MemberState::kBehind;
    if (works && !silent.contains(member.node())) continue;
    const auto change = std::ranges::find(pg.changes(), member.node(), &v1::ChangeProgress::to);
    places.insert(change == pg.changes().end() ? member.node() : change->from());
    causes.push_back(Text(member.node(), works ? " does not answer" : " is " + member.state()));
  }
  if (places.size() <= quorum::kMembers - quorum::kWriteQuorum) return "";
  return Text("protection group ", pg.pg(), " has no write quorum (",
              std::string(absl::StrJoin(causes, ", ")), ")");
}

// A mirror notices a silent node only after some seconds. If no node answers, they may be out of
// this command's reach, and the mirror's word must do.
std::set<std::string> SilentStorageNodes(const v1::ComputeStatus& mirror) {
  std::vector<std::string> addresses;
  for (const auto& node : mirror.storage_endpoints()) addresses.push_back(node.address());
  const auto answers = AskStorageNodes(addresses);
  std::set<std::string> silent;
  for (size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i].ok()) silent.insert(mirror.storage_endpoints(static_cast<int>(i)).node());
  }
  return silent.size() == answers.size() ? std::set<std::string>() : silent;
}

std::string WhatItLacks(const absl::StatusOr<v1::ComputeStatus>& status, const CatchUp& goal) {
  if (IsRefusal(status.status())) return std::string(status.status().message());
  if (!status.ok()) return "its mirror does not answer";
  if (std::string why = WhyNotWritable(*status, {}); !why.empty()) return why;
  // While no region writes there is no log to follow, which is no obstacle.
  const bool must_follow = goal.epoch > 0;
  const std::string& trouble = status->mirror().trouble();
  if (status->vdl() < goal.vdl) {
    return Text("it has the log through lsn ", status->vdl(), " of ", goal.vdl,
                trouble.empty() ? "" : ": ", trouble);
  }
  if (must_follow && !trouble.empty()) return trouble;
  if (status->epoch() < goal.epoch) return "it does not follow the current writer yet";
  return WhyNotWritable(*status, SilentStorageNodes(*status));
}

}  // namespace

std::string WhyNotWritable(const v1::ComputeStatus& mirror, const std::set<std::string>& silent) {
  if (!rpc::IsOpenAs(mirror, RoleKind::kMirror)) {
    return Text("its node is ", mirror.role(), ", ", mirror.phase(),
                mirror.detail().empty() ? "" : ": ", mirror.detail());
  }
  for (const v1::PgProgress& pg : mirror.pgs()) {
    if (std::string why = WhyNoWriteQuorum(pg, silent); !why.empty()) return why;
  }
  return mirror.mirror().stands_still() ? mirror.mirror().trouble() : "";
}

absl::Status AwaitCaughtUp(const RegionView& target, const CatchUp& goal) {
  std::tuple<uint64_t, uint64_t> furthest;
  Instant moved_at = run::Now(), told_at = moved_at;
  std::string text;
  for (run::Poll poll(goal.deadline, kPollInterval); poll.Next();) {
    const absl::StatusOr<v1::ComputeStatus> status = AskComputeNodes({target.address})[0];
    const std::string lacks = WhatItLacks(status, goal);
    if (lacks.empty()) return absl::OkStatus();
    const Instant now = run::Now();
    if (status.ok() && std::tuple(status->epoch(), status->vdl()) > furthest) {
      furthest = {status->epoch(), status->vdl()};
      moved_at = now;
    }
    text = Text("region ", target.name, " is not ready to write: ", lacks);
    if (now - moved_at >= goal.patience) return absl::FailedPreconditionError(text);
    if (now - told_at >= kTellEvery) {
      told_at = now;
      goal.say(text);
    }
  }
  return absl::UnavailableError(text);
}

}  // namespace sextant::admin
