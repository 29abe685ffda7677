// See events.h.
#include "agent/core/events.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "agent/core/fleet_view.h"
#include "agent/core/records.h"
#include "common/base/message_parts.h"
#include "common/base/text.h"
#include "common/quorum/quorum.h"

namespace sextant::fleet {
namespace {

// A dead machine counts as live for some seconds, while another one has the writer already.
constexpr absl::Duration kFreshReport = absl::Seconds(3);
// Agents and archives report short troubles whenever something starts.
constexpr absl::Duration kLasting = absl::Seconds(10);
// A disk is nearly full below the first part of free space, and until it has the second.
constexpr uint64_t kFullPercent = 10, kRelievedPercent = 20;
// The aspect that machines and databases have for as long as the catalog records them.
constexpr char kRecordAspect[] = "record";

class EventFinder {
 public:
  EventFinder(const FleetState& state, absl::Time now, const v1::EventBaseline& baseline)
      : state_(state), placement_(PlacementOf(state)), now_(now) {
    for (const v1::EventBaseline::Condition& each : baseline.conditions()) {
      states_[{each.subject(), each.aspect()}] = each.state();
    }
  }

  std::vector<FleetEvent> Find(v1::EventBaseline* baseline) && {
    for (const MachineRecord& machine : state_.catalog().machines()) CheckMachine(machine);
    CheckCluster();
    for (const DatabaseRecord& database : state_.catalog().databases()) CheckDatabase(database);
    baseline->Clear();
    for (const auto& [key, state] : states_) {
      const auto& [subject, aspect] = key;
      if (!subjects_.contains(subject)) {
        if (aspect == kRecordAspect) Emit(subject, Text("the ", subject, " is removed"), false);
        continue;
      }
      v1::EventBaseline::Condition& condition = *baseline->add_conditions();
      condition.set_subject(subject);
      condition.set_aspect(aspect);
      condition.set_state(state);
    }
    return std::move(events_);
  }

 private:
  // The calls that follow are about this subject.
  void Select(std::string subject) {
    subjects_.insert(subject);
    subject_ = std::move(subject);
  }

  std::string Before(const std::string& aspect) const {
    const auto found = states_.find({subject_, aspect});
    return found == states_.end() ? "" : found->second;
  }

  // There is an event if the state has changed, unless the text is empty. Each aspect begins in the
  // empty state.
  void Note(const std::string& aspect, const std::string& state, const std::string& text,
            bool is_trouble = false) {
    if (Before(aspect) == state) return;
    states_[{subject_, aspect}] = state;
    if (state.empty()) states_.erase({subject_, aspect});
    if (!text.empty()) Emit(subject_, text, is_trouble);
  }

  // Only the beginning and the end of a trouble are events, because its text may change all the
  // time.
  void NoteTrouble(const std::string& aspect, bool is_there, const std::string& begun,
                   const std::string& ended) {
    Note(aspect, is_there ? "trouble" : "", is_there ? begun : ended, is_there);
  }

  // The same for a trouble that counts only once it has lasted. Until then, its state is its start.
  void NoteLastingTrouble(const std::string& aspect, bool is_there, const std::string& begun,
                          const std::string& ended) {
    int64_t since = 0;
    if (is_there && Before(aspect).empty()) {
      Note(aspect, Text(absl::ToUnixSeconds(now_)), "");
    } else if (!absl::SimpleAtoi(Before(aspect), &since)) {
      NoteTrouble(aspect, is_there, begun, ended);
    } else if (!is_there || absl::AbsDuration(now_ - absl::FromUnixSeconds(since)) >= kLasting) {
      NoteTrouble(aspect, is_there, begun, "");
    }
  }

  // Each of `items` that the last report did not have is a trouble, whose text follows `prefix`.
  template <typename Items>
  void NoteEach(const std::string& aspect, const Items& items, const std::string& prefix) {
    const std::set<std::string> known = absl::StrSplit(Before(aspect), '\n');
    for (const std::string& item : items) {
      if (!known.contains(item)) Emit(subject_, prefix + item, true);
    }
    Note(aspect, absl::StrJoin(items, "\n"), "");
  }

  void Emit(const std::string& subject, const std::string& text, bool is_trouble) {
    FleetEvent& event = events_.emplace_back();
    event.set_at_ms(absl::ToUnixMillis(now_));
    event.set_subject(subject);
    event.set_text(text);
    event.set_is_trouble(is_trouble);
  }

  void CheckMachine(const MachineRecord& record) {
    const std::string& name = record.name();
    Select("machine " + name);
    Note(kRecordAspect, Text(record.id(), " ", record.zone()),
         Text("the machine ", name, " is recorded in zone ", record.zone()));
    const bool is_draining = IsDraining(state_.catalog(), name);
    Note("drain", is_draining ? "begun" : "",
         Text("the drain of ", name, is_draining ? " begins" : " is undone"));
    const MachineReport* const machine = ReportOf(state_.catalog(), state_.machines(), name);
    if (machine == nullptr) return;
    const absl::Duration silence = absl::Milliseconds(machine->silence_ms());
    if (IsLive(*machine) || silence >= kLiveWithin) {
      NoteTrouble(
          "silence", !IsLive(*machine),
          Text(name, " in zone ", record.zone(), " has not answered for ", WholeSeconds(silence)),
          name + " answers again");
    }
    if (IsLive(*machine)) CheckAgent(*machine);
    for (const ServerReport& server : machine->servers()) {
      Select("node " + server.name());
      if (IsLive(*machine)) CheckServer(*machine, server);
      if (placement_ != nullptr && server.kind() == ServerReport::STORAGE) CheckSegments(server);
    }
  }

  void CheckAgent(const MachineReport& machine) {
    const std::string& name = machine.name();
    Note("agent", Text(machine.start()),
         Text("the agent of ", name, Before("agent").empty() ? " has" : " has restarted, and has",
              " version ", machine.version()));
    if (machine.has_certificate_expiry() && !machine.is_renewal_due()) {
      const absl::Time expiry = absl::FromUnixSeconds(machine.certificate_expiry());
      Note("certificate", Text(machine.certificate_expiry()),
           Text(name, " has a certificate until ",
                absl::FormatTime("%Y-%m-%d", expiry, absl::UTCTimeZone())));
    }
    const uint64_t least = Before("disk").empty() ? kFullPercent : kRelievedPercent;
    NoteTrouble("disk", machine.disk_free_bytes() < machine.disk_bytes() / 100 * least,
                Text("a disk of ", name, " has less than ", least, " % free"),
                Text("the disks of ", name, " have at least ", least, " % free again"));
    NoteLastingTrouble("troubles", !machine.troubles().empty(),
                       Text(name, ": ", absl::StrJoin(machine.troubles(), "; ")),
                       name + " reports no trouble any more");
  }

  // Adopted compute nodes of different databases may have one name, so the aspects name the volume.
  void CheckServer(const MachineReport& machine, const ServerReport& server) {
    const std::string node = Text(server.name(), " on ", machine.name());
    const std::string crashes = Text("crashes ", server.volume());
    const std::string service = Text("service ", server.volume());
    Note(crashes, server.crashes() > 0 ? Text(server.crashes()) : "",
         server.crashes() > 0 ? node + " has crashed: see its log" : "", true);
    if (server.state() == ServerReport::SERVING) {
      Note(service, "up", Before(service).empty() ? "" : node + " serves again");
    } else if (!Before(service).empty()) {
      const std::string why = server.trouble().empty() ? "" : ": " + server.trouble();
      Note(service, "down", Text(node, " does not serve", why), true);
    }
  }

  void CheckSegments(const ServerReport& server) {
    using Node = v1::PlacementReport::Node;
    const Node* const node = FindNamed(placement_->nodes(), server.name());
    if (node == nullptr) return;
    const std::string& name = node->name();
    const auto note = [this](const char* state, const std::string& text, bool is_trouble) {
      Note("segments", state, text, is_trouble);
    };
    if (node->state() == Node::UP) note("", name + " takes segments again", false);
    if (node->state() == Node::DRAINING) note("draining", name + " is being drained", false);
    if (node->state() == Node::DRAINED) note("drained", name + " is drained", false);
    if (node->state() == Node::LOST) note("lost", name + " is silent, and is being replaced", true);
  }

  void CheckCluster() {
    Select("cluster");
    Note("controller", state_.sender(), "the controller runs on " + state_.sender());
    const uint64_t generation = state_.stamp().generation();
    if (generation > 1) Note("generation", Text(generation), "the catalog was recovered", true);
    const placement::Policy policy = PolicyOf(state_.catalog());
    const std::string settings =
        Text("replace-after-s ", absl::ToInt64Seconds(policy.replace_after), ", copies-per-node ",
             policy.copies_per_node, ", balance ", policy.balances ? "on" : "off");
    if (state_.catalog().has_placement())
      Note("settings", settings, "the settings are " + settings);
    if (placement_ != nullptr) CheckGroups(*placement_);
  }

  // Good news needs all databases to be observed.
  void CheckGroups(const v1::PlacementReport& report) {
    const bool is_complete = report.unobserved().empty();
    if (!report.at_risk().empty()) {
      const v1::PlacementReport::Group& worst = report.at_risk(0);
      Note("copies", Text(worst.copies()),
           Text("groups lack copies: group ", worst.pg(), " of ", worst.database(), " has ",
                worst.copies(), " of ", quorum::kMembers),
           true);
    } else if (is_complete) {
      Note("copies", "", "all groups have six copies again");
    }
    NoteEach("decisions", report.decisions(), "");
    if (!report.moves().empty()) {
      const v1::PlacementReport::Move& move = report.moves(0);
      Note("moves", "begun",
           Text("segments begin to move, such as from ", move.from(), " to ", move.to(), " (",
                move.cause(), "), with ", Counted(report.moves_left(), "move", "moves"), " left"));
    } else if (is_complete && report.moves_left() == 0) {
      Note("moves", "", "the moves have ended");
    }
  }

  void CheckDatabase(const DatabaseRecord& database) {
    const std::string& name = database.name();
    Select("database " + name);
    const std::string phase = absl::AsciiStrToLower(DatabaseRecord::State_Name(database.state()));
    Note(kRecordAspect, Text(database.volume(), " ", phase),
         Text("the database ", name, " has the state ", phase));
    if (database.state() != DatabaseRecord::READY) return;
    const std::vector<PlacedServer> nodes = ComputeNodesOf(database, state_.machines());
    const bool are_all_known = std::ranges::all_of(nodes, [](const PlacedServer& node) {
      return node.machine->was_heard() ||
             absl::Milliseconds(node.machine->silence_ms()) >= kLiveWithin;
    });
    if (are_all_known && WritersOf(database, state_.machines()).empty()) {
      Note("writer", "none", name + " has no writer", true);
    }
    const std::vector<PlacedServer> writers = WritersOf(database, state_.machines(), kFreshReport);
    if (writers.size() == 1) CheckWriter(name, writers.front());
  }

  void CheckWriter(const std::string& database, const PlacedServer& writer) {
    const ServerReport& server = *writer.server;
    Note("writer", Text(server.name(), " ", server.role()),
         Text(server.name(), " on ", writer.machine->name(), " is the ", server.role(), " of ",
              database));
    NoteEach("ended holds", server.ended_holds(),
             Text("the disks had no room to keep the log of ", database, " for "));
    if (!server.has_archive()) return;
    const std::string& to = server.archive().to();
    Note("archive", to,
         Text(database, to.empty() ? " is no longer archived" : " has its archive in ", to));
    NoteLastingTrouble(
        "archiving", !server.archive().trouble().empty(),
        Text("the log of ", database, " is not archived: ", server.archive().trouble()),
        to.empty() ? "" : Text("the log of ", database, " is archived again"));
    const std::string& failure = server.archive().snapshot_trouble();
    NoteTrouble("snapshots", !failure.empty(),
                Text("a snapshot of the archive of ", database, " has failed: ", failure), "");
  }

  const FleetState& state_;
  const v1::PlacementReport* const placement_;  // may be null
  const absl::Time now_;
  std::map<std::pair<std::string, std::string>, std::string> states_;  // by subject and aspect
  std::set<std::string> subjects_;                                     // that exist
  std::string subject_;
  std::vector<FleetEvent> events_;
};

}  // namespace

std::vector<FleetEvent> DeriveEvents(const FleetState& state, absl::Time now,
                                     v1::EventBaseline* baseline) {
  return EventFinder(state, now, *baseline).Find(baseline);
}

std::vector<FleetEvent> ReportedEvents(const Reports& reports) {
  const MachineReport* newest = &MachineReport::default_instance();
  for (const MachineReport& machine : reports) {
    if (machine.events().empty()) continue;
    if (newest->events().empty() || machine.silence_ms() < newest->silence_ms()) newest = &machine;
  }
  return {newest->events().begin(), newest->events().end()};
}

}  // namespace sextant::fleet
