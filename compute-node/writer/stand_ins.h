// StandIns decides when a spare takes the place of a storage node that stays away, and when a node
// that came back without its segment replaces itself. Core.
//
// It looks now and then at who answers, and asks for the changes of members that a person would ask
// for (MembershipChanger). One that it began is undone if the old node comes back first. It waits
// where a change would help nobody or harm: at most one change a group and two a volume, by
// whomever; none in a group that has no write quorum, or the next writer could find none in the
// changed one; and a spare must answer, which none does when its zone is gone.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/base/ids.h"
#include "common/base/instant.h"
#include "common/volume/membership.h"

namespace sextant::compute {

class StandIns {
 public:
  // `after`: how long a node must have been away. Zero: nobody is ever replaced.
  // `lost_after`: how long it must have been away or without its segment to replace itself. Zero:
  // it never does.
  // `picks_spares`: false where a controller moves the members. Nodes then only replace themselves.
  explicit StandIns(absl::Duration after, absl::Duration lost_after = absl::ZeroDuration(),
                    bool picks_spares = true)
      : after_(after), lost_after_(lost_after), picks_spares_(picks_spares) {}

  struct Node {
    volume::Member member;
    bool is_up = false;
    std::set<PgId> lost = {};  // groups in which it is a member without a segment
    bool is_listed = true;     // otherwise it is no spare
  };
  struct Step {
    PgId pg;
    std::string from;
    std::string to;  // empty: the change is undone
    bool operator==(const Step&) const = default;
  };
  // `nodes`: all that may hold segments. By PG: `groups`, the newest memberships, and `well`, who
  // of them has its segment and answers.
  std::vector<Step> Look(Instant now, const std::vector<Node>& nodes,
                         const std::vector<volume::Membership>& groups,
                         const std::vector<quorum::SlotSet>& well);

  // The changes of a group that count towards the limit. A controller limits its own.
  size_t CountChanges(const volume::Membership& group) const;

  // By node: since when it has been away or without a segment. A mirror keeps these times when it
  // reopens its volume.
  using Absences = std::map<std::string, Instant>;
  const Absences& absences() const { return absent_since_; }
  void Resume(const Absences& absences) { absent_since_ = absences; }

 private:
  bool IsAbsentFor(const std::string& node, absl::Duration time, Instant now) const;
  // Whether the node is down, or has lost its segment of this group and will replace itself.
  bool IsMissing(const Node& node, PgId pg) const;
  // The change that is due in a group at rest.
  std::optional<Step> Due(Instant now, PgId pg, const std::vector<Node>& nodes,
                          const std::vector<volume::Membership>& groups) const;
  // The spare for `from` in this group: of its zone, answering, and the one that stands in least.
  std::string SpareFor(const volume::Member& from, const volume::Membership& group,
                       const std::vector<Node>& nodes,
                       const std::vector<volume::Membership>& groups) const;
  // Of its own changes those that are not needed any more.
  std::vector<Step> Undo(Instant now, const std::vector<Node>& nodes,
                         const std::vector<volume::Membership>& groups);

  const absl::Duration after_, lost_after_;
  const bool picks_spares_;
  Absences absent_since_;
  struct Begun {
    std::string from;
    Instant at;
  };
  std::map<PgId, Begun> begun_;  // its own
};

}  // namespace sextant::compute
