// A writer's metrics. See writer_report.h.
#include <string>
#include <utility>

#include "compute-node/server/compute_metrics.h"
#include "compute-node/server/page_metrics.h"
#include "compute-node/server/writer_report.h"

namespace sextant::server {

using prometheus::MetricFamily;
using prometheus::MetricType;

namespace {

// One sample for each segment, with what `read` says of it.
template <typename Read>
MetricFamily PerMember(const compute::VolumeStatus& status, std::string name, std::string help,
                       const Read& read) {
  MetricFamily family{std::move(name), std::move(help), MetricType::Gauge, {}};
  for (size_t pg = 0; pg < status.progress.pgs.size(); ++pg) {
    const compute::PgProgress& progress = status.progress.pgs[pg];
    for (size_t slot = 0; slot < progress.members.size(); ++slot) {
      const volume::Member& member = status.memberships[pg].members[slot];
      if (member.node.empty()) continue;
      family.metric.push_back(
          MetricValue(MetricType::Gauge, read(progress, progress.members[slot]),
                      {{"node", member.node}, {"zone", member.zone}, {"pg", std::to_string(pg)}}));
    }
  }
  return family;
}

MetricFamily MemberLag(const compute::VolumeStatus& status) {
  return PerMember(status, "sextant_member_lag_records",
                   "LSNs between a segment's SCL and its protection group's last",
                   [&](const compute::PgProgress& pg, const compute::MemberProgress& member) {
                     return static_cast<double>(status.progress.Lag(member.scl, pg.last_lsn));
                   });
}

MetricFamily MembersIn(compute::MemberState state, const compute::VolumeStatus& status,
                       std::string name, std::string help) {
  return PerMember(status, std::move(name), std::move(help),
                   [state](const compute::PgProgress&, const compute::MemberProgress& member) {
                     return member.state == state ? 1.0 : 0.0;
                   });
}

MetricFamily ReaderLsns(const compute::VolumeStatus& status) {
  MetricFamily family{"sextant_reader_published_lsn",
                      "VDL last reported by a connected reader",
                      MetricType::Gauge,
                      {}};
  for (const compute::FollowerStatus& reader : status.readers) {
    if (!reader.is_connected) continue;
    family.metric.push_back(MetricValue(MetricType::Gauge,
                                        static_cast<double>(reader.published.value()),
                                        {{"reader", reader.node}}));
  }
  return family;
}

}  // namespace

std::vector<MetricFamily> WriterMetrics(const compute::WriterVolume& volume) {
  const compute::VolumeStatus status = volume.status();
  const compute::WriterProgress& p = status.progress;
  const compute::WriterCounters& c = status.counters;
  std::vector<MetricFamily> families = {
      Gauge("sextant_volume_is_open", "1 when this node has opened the volume for writing",
            status.phase == compute::VolumePhase::kOpen),
      Gauge("sextant_volume_is_blocked", "1 when the open writer cannot commit", IsBlocked(status)),
      Gauge("sextant_volume_is_halted",
            "1 when commits are refused because copies are ahead of the volume", !p.halt.empty()),
      Gauge("sextant_volume_epoch", "Volume epoch of this writer", p.epoch.value()),
      Gauge("sextant_head_lsn", "Highest LSN appended", p.head.value()),
      Gauge("sextant_vcl_lsn", "Volume complete LSN", p.vcl.value()),
      Gauge("sextant_vdl_lsn", "Volume durable LSN", p.vdl.value()),
      Gauge("sextant_pgmrpl_lsn", "Lowest read point in use", p.pgmrpl.value()),
      Gauge("sextant_held_redo_bytes",
            "Redo above the lowest read point, which segments keep for reads and time travel",
            status.held.bytes),
      Total("sextant_ended_member_holds_total", "Holds of absent members ended for lack of space",
            c.ended_member_holds),
      Total("sextant_ended_read_holds_total", "Holds of read points ended for lack of space",
            c.ended_read_holds),
      ReaderLsns(status),
      Gauge("sextant_volume_bytes", "Size of the volume, written or not",
            status.geometry.PageCount() * status.geometry.page_bytes),
      Gauge("sextant_protection_groups", "Protection groups of the volume",
            status.geometry.pg_count),
      Total("sextant_protection_groups_added_total", "Protection groups added since start",
            c.added_groups),
      Gauge("sextant_segments_missing", "Segments of added groups that are not created yet",
            p.missing_members),
      Gauge("sextant_commits_waiting", "Replies waiting until their LSN is durable", p.waits),
      Gauge("sextant_oldest_wait_seconds", "How long commits have waited while VDL stood still",
            static_cast<uint64_t>(absl::ToInt64Seconds(p.commit_wait))),
      Gauge("sextant_unacked_redo_bytes", "Redo appended and not on a write quorum",
            p.unacked_bytes),
      Gauge("sextant_retained_redo_bytes", "Redo kept for members that are behind",
            p.retained_bytes),
      MemberLag(status),
      PerMember(status, "sextant_member_catch_up_seconds",
                "Time that a lagging segment needs for its backlog; 0 while it lags by at most 5 s",
                [](const compute::PgProgress&, const compute::MemberProgress& member) {
                  return absl::ToDoubleSeconds(member.catch_up);
                }),
      MembersIn(compute::MemberState::kStreaming, status, "sextant_member_is_streaming",
                "1 while a segment receives the redo stream, keeps up with it, and counts toward "
                "the write quorum"),
      MembersIn(compute::MemberState::kStalled, status, "sextant_member_is_stalled",
                "1 while a segment's node is there, and owes an answer or does not catch up"),
      Total("sextant_commits_total", "Mini-transactions appended", c.mtrs),
      Total("sextant_redo_records_total", "Redo records appended", c.records),
      Total("sextant_redo_bytes_total", "Encoded bytes of appended redo records, counting one copy",
            c.redo_bytes),
      Total("sextant_batches_total", "Batches sealed, once for all members", c.batches),
      Total("sextant_batch_sends_total", "Batches sent to members", c.sends),
      Total("sextant_batch_sent_bytes_total", "Bytes of batches sent to members", c.sent_bytes),
      Total("sextant_proofs_total", "Replies that needed confirmation that this node is the writer",
            c.proofs),
      Total("sextant_proof_rounds_total",
            "Rounds of probes that confirmed that this node is the writer", c.proof_rounds),
  };
  AddPageMetrics(volume.cache_counters(), volume.fetch_counters(), &families);
  return families;
}

}  // namespace sextant::server
