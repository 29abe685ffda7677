// See report.h.
#include "tests/simulation/engine/report.h"

#include "common/base/text.h"

namespace sextant::simulation {
namespace {

constexpr std::array<std::string_view, kFaults> kFaultNames = {
    "messages lost",       "messages duplicated",
    "messages damaged",    "streams reset",
    "partitions",          "nodes killed",
    "power losses",        "nodes paused",
    "writers killed",      "writers killed in recovery",
    "writers paused",      "rivals started",
    "writes failed",       "syncs failed",
    "disks full",          "disks limping",
    "disks hung",          "streams silenced",
    "writes torn",         "log suffixes lost",
    "log middles lost",    "bits flipped",
    "writes misdirected",  "pages damaged",
    "page tables lost",    "page writes lost",
    "disks lost",          "readers killed",
    "readers paused",      "readers promoted",
    "mirrors killed",      "mirrors paused",
    "frames torn",         "frames damaged",
    "last frames damaged", "sectors unreadable",
    "nodes dead",          "zone outages",
    "controllers killed",  "controllers paused",
    "catalog outages",     "messages held back",
    "routers killed",      "routers paused",
    "splits killed",       "directories restored",
    "nodes cloned",        "clusters moved",
};

constexpr std::array<std::string_view, kRares> kRareNames = {
    "recovery found a record on exactly one of its read quorum",
    "recovery wrote a tail back",
    "recovery annulled records",
    "recovery annulled part of a mini-transaction",
    "a late write was refused by its epoch",
    "a late record met the truncation that annuls it",
    "killed while discovering",
    "killed while fencing",
    "killed while reading the tail",
    "killed while writing back",
    "killed while truncating",
    "two claimed the same epoch",
    "recovery found a truncation that was never finished",
    "a fenced writer woke",
    "a commit of unknown outcome survived",
    "a commit of unknown outcome was annulled",
    "a node found damage at its start",
    "damage was healed by peers",
    "a claim was answered by a damaged member",
    "a loss was reported",
    "gossip filled a hole",
    "a member fell behind what the writer keeps",
    "four batches of a group were in flight",
    "a claim found no room",
    "commits went on with a zone down",
    "a page was read with no write quorum up",
    "commits waited for hung disks",
    "a page was read at an old read point",
    "a founding was interrupted",
    "a writer was asked for the newest when it had been succeeded",
    "a proof failed: the writer was succeeded",
    "a proof failed: too few members answered in time",
    "new pages were stored as a run",
    "acknowledgements waited for collection",
    "log collected",
    "killed with page versions made and the log not dropped yet",
    "killed with the log dropped and older page versions still there",
    "a round of collection met damage",
    "a read met a damaged page version that the log cannot replace",
    "log was asked for that is collected",
    "a rebuild from peers' pages began",
    "a rebuild from peers' pages ended",
    "a page was read after the disk had lost a write of it",
    "a lost page write was found by read-back, and the log was kept",
    "damage of the log found while running",
    "a damaged page version was replaced",
    "a file of the journal was reused",
    "a batch was moved out of the journal",
    "a damaged file was set aside, and removed after the repair",
    "a reader jumped",
    "a reader went over to a new writer",
    "a reader left a writer that had been succeeded",
    "a reader read below what it shows",
    "redo was applied to a page that a reader had cached",
    "redo without its bytes took a page out of a reader's cache",
    "a commit was acknowledged while members changed",
    "two changes of a group's members were in effect at once",
    "a change of members was finished",
    "a change of members was undone",
    "a change was undone while hydrating",
    "recovery met a change of members",
    "a writer died in a change of members",
    "a segment that counted no more was dropped",
    "a member that had lost its disk was replaced",
    "a candidate lost its disk",
    "the volume grew by a group",
    "a commit waited for the volume to grow",
    "a commit lay beyond the largest size of the volume",
    "a commit in an added group was acknowledged",
    "a writer died while the volume grew",
    "recovery took over a growth that was not finished",
    "groups lacked different members in the evening",
    "what was durable was whole on two members of a group only",
    "a reader took the writer's place by itself",
    "the volume was read from three copies",
    "a repair was interrupted",
    "a node that was declared lost returned with its data",
    "a repair restored the write quorum",
    "a region copied pages, since the log did not reach down to what it had",
    "a region had two mirrors at once",
    "a mirror missed that another one added a group",
    "a mirror began or released a change of members",
    "another region was promoted",
    "an edge passed over a region that had not reached what a client had seen",
    "the leader of a record log was fenced",
    "an append was refused because it would leave a gap",
    "an append was acknowledged again",
    "records were read at a reader",
    "a trim was refused because of a cursor",
    "a trimmed chunk was reclaimed",
    "a controller began a repair",
    "a controller began a move for a drain",
    "a controller began a move to another host",
    "a controller began a move for balance",
    "a controller undid a move",
    "a move waited for the throttle",
    "a move waited for its zone to return",
    "a request for another membership was refused",
    "the catalog changed while a controller planned",
    "a controller observed a writer that had been succeeded",
    "a machine joined",
    "a drain was undone",
    "a drained node was removed",
    "a failover followed a move of group 0",
    "a node got a segment between the end of its drain and its removal",
    "a region was promoted by force",
    "a region learned that it is replaced",
    "a replaced region was restarted while it was cut off",
    "an edge refused a region with an older claim",
    "a rejoin had commits to destroy",
    "a rejoin emptied a region without a loss",
    "a commit on several shards was decided",
    "a transaction yielded a write lock",
    "a transaction waited for a row lock without its write locks",
    "a prepared shard asked its home",
    "a new writer found a prepare",
    "a cut moved from a prepare to its outcome",
    "a shard was split",
    "a split took effect although its command failed",
    "the volume of a failed split was dropped",
    "a later command finished a sweep",
};

template <typename Names, typename Counts>
std::string List(const Names& names, const Counts& counts) {
  std::string text;
  for (size_t i = 0; i < counts.size(); ++i) {
    if (counts[i] == 0) continue;
    text += Text(text.empty() ? "" : ", ", counts[i], " ", names[i]);
  }
  return text.empty() ? "none" : text;
}

}  // namespace

std::string_view Name(Fault fault) { return kFaultNames[static_cast<size_t>(fault)]; }
std::string_view Name(Rare rare) { return kRareNames[static_cast<size_t>(rare)]; }

void Report::Add(const Report& other) {
  for (size_t i = 0; i < kFaults; ++i) faults[i] += other.faults[i];
  for (size_t i = 0; i < kRares; ++i) rares[i] += other.rares[i];
  seeds += other.seeds;
  events += other.events;
  simulated_nanos += other.simulated_nanos;
  commits_acked += other.commits_acked;
  commits_unknown += other.commits_unknown;
  reads += other.reads;
  proven_reads += other.proven_reads;
  recoveries += other.recoveries;
  records_acked += other.records_acked;
  sql_requests += other.sql_requests;
  beyond_budget += other.beyond_budget;
  trace_hash += other.trace_hash;
  longest_pause_ms = std::max(longest_pause_ms, other.longest_pause_ms);
  longest_slow_pause_ms = std::max(longest_slow_pause_ms, other.longest_slow_pause_ms);
  if (violation.empty()) violation = other.violation;
}

std::string Summary(const Report& report) {
  std::string rares;
  for (size_t i = 0; i < kRares; ++i) {
    if (report.rares[i] > 0) rares += Text("\n    ", report.rares[i], " x ", kRareNames[i]);
  }
  const std::string pauses =
      report.longest_pause_ms + report.longest_slow_pause_ms == 0
          ? ""
          : Text("\n  longest pause ", report.longest_pause_ms, " ms, with slow links ",
                 report.longest_slow_pause_ms, " ms");
  return Text("seeds ", report.seeds, " (", report.beyond_budget,
              " beyond the fault budget), events ", report.events, ", simulated seconds ",
              report.simulated_nanos / 1'000'000'000, ", commits acknowledged ",
              report.commits_acked, ", unknown ", report.commits_unknown, ", page reads ",
              report.reads, ", proven reads ", report.proven_reads, ", recoveries ",
              report.recoveries, ", SQL requests ", report.sql_requests, ", records acknowledged ",
              report.records_acked, ", trace ", report.trace_hash, pauses,
              "\n  faults: ", List(kFaultNames, report.faults),
              "\n  rare situations:", rares.empty() ? " none" : rares);
}

std::string NeverMet(const Report& report, const std::set<Rare>& not_wanted) {
  std::string text;
  for (size_t i = 0; i < kRares; ++i) {
    if (not_wanted.contains(static_cast<Rare>(i))) continue;
    if (report.rares[i] == 0) text += Text(text.empty() ? "" : "; ", kRareNames[i]);
  }
  return text;
}

}  // namespace sextant::simulation
