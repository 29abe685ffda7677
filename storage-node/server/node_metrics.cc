// See node_metrics.h.
#include "storage-node/server/node_metrics.h"

#include <prometheus/histogram.h>

#include <filesystem>
#include <string>
#include <system_error>
#include <utility>

#include "common/base/ids.h"
#include "common/rpc/metric_values.h"
#include "storage-node/store/set_aside.h"

namespace sextant::storage {
namespace {

using prometheus::MetricFamily;
using prometheus::MetricType;
using rpc::Gauge;
using rpc::MetricValue;
using rpc::Total;

MetricFamily PerSegment(const protocol::NodeStatus& status, std::string name, std::string help,
                        uint64_t (*read)(const protocol::SegmentStatus&)) {
  MetricFamily family{std::move(name), std::move(help), MetricType::Gauge, {}};
  for (const protocol::SegmentStatus& segment : status.segments) {
    family.metric.push_back(MetricValue(MetricType::Gauge, read(segment),
                                        {{"volume", FormatVolumeId(segment.segment.volume)},
                                         {"pg", ToString(segment.segment.pg)}}));
  }
  return family;
}

MetricFamily Refusals(const StorageNodeCounters& counters) {
  const auto one = [](std::string reason, uint64_t value) {
    return MetricValue(MetricType::Counter, value, {{"reason", std::move(reason)}});
  };
  return {"sextant_storage_batches_refused_total",
          "Batches refused, by reason",
          MetricType::Counter,
          {one("fenced", counters.refused_fenced), one("damaged", counters.refused_damaged),
           one("no_space", counters.refused_no_space), one("backlog", counters.refused_backlog)}};
}

}  // namespace

std::vector<MetricFamily> NodeMetrics(const StorageNode* node) {
  const StorageNodeCounters c = node->counters();
  const protocol::NodeStatus status = node->Status();
  using Segment = protocol::SegmentStatus;
  return {
      Total("sextant_storage_batches_total", "Batches received whole", c.batches),
      Total("sextant_storage_records_total", "Redo records in received batches", c.records),
      Total("sextant_storage_batch_bytes_total", "Bytes of received batches", c.batch_bytes),
      Total("sextant_storage_commits_total", "Syncs of the store", c.commits),
      Total("sextant_storage_page_reads_total", "Pages served", c.page_reads),
      Total("sextant_storage_page_read_errors_total", "Page reads refused or failed",
            c.page_read_errors),
      Total("sextant_storage_records_applied_total", "Records applied to make pages",
            c.records_applied),
      Total("sextant_storage_pages_stored_total", "Page versions kept", c.pages_stored),
      Total("sextant_storage_damaged_pages_total",
            "Times that a stored page version failed its checksum", c.damaged_pages),
      Total("sextant_storage_damaged_batches_total",
            "Stored log batches that could not be read any more", c.damaged_batches),
      Total("sextant_storage_scrub_passes_total", "Times that a whole segment was verified",
            c.scrub_passes),
      Total("sextant_storage_scrub_bytes_total", "Bytes at rest read and verified", c.scrub_bytes),
      Total("sextant_storage_pages_copied_total", "Pages given to peers that are rebuilt",
            c.pages_copied),
      Total("sextant_storage_collect_rounds_total", "Rounds of log collection finished",
            c.collect_rounds),
      Total("sextant_storage_collect_failures_total", "Rounds of log collection that failed",
            c.collect_failures),
      Gauge("sextant_storage_collect_backlog_bytes", "Log that could be collected and is not yet",
            node->scheduler().backlog()),
      {"sextant_storage_writers_slowed_seconds_total",
       "Time in which acknowledgements were delayed, because collection is behind",
       MetricType::Counter,
       {MetricValue(MetricType::Counter, absl::ToDoubleSeconds(node->scheduler().delayed()))}},
      Refusals(c),
      PerSegment(status, "sextant_storage_segment_scl", "Segment complete LSN",
                 [](const Segment& s) { return s.scl.value(); }),
      PerSegment(status, "sextant_storage_segment_epoch",
                 "Volume epoch that the segment has acknowledged",
                 [](const Segment& s) { return s.epoch.value(); }),
      PerSegment(status, "sextant_storage_segment_log_bytes", "Bytes of log held",
                 [](const Segment& s) { return s.log_bytes; }),
      PerSegment(status, "sextant_storage_segment_log_start",
                 "LSN at or below which the log is not kept any more",
                 [](const Segment& s) { return s.log_start.value(); }),
      PerSegment(status, "sextant_storage_segment_records_ahead", "Records held above a gap",
                 [](const Segment& s) { return s.records_ahead; }),
      PerSegment(status, "sextant_storage_segment_damaged", "1: part of the log is damaged or lost",
                 [](const Segment& s) { return uint64_t{s.is_damaged}; }),
  };
}

std::vector<MetricFamily> DiskMetrics(const std::string& directory, uint64_t free_bytes) {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory, error);
  if (error) return {};
  return {Gauge("sextant_storage_disk_bytes", "Size of the disk with the data directory",
                space.capacity),
          Gauge("sextant_storage_disk_free_bytes", "Free disk space that the node can still use",
                free_bytes),
          Gauge("sextant_storage_set_aside_bytes",
                "Size of the damaged files that are kept until all segments are whole",
                SetAsideFolder(directory).Bytes())};
}

std::vector<MetricFamily> JournalMetrics(const JournalCounters* counters) {
  return {
      Gauge("sextant_storage_journal_bytes", "Size of the journal's files", counters->file_bytes),
      Total("sextant_storage_journal_frames_total", "Commits written to the journal",
            counters->frames),
      Total("sextant_storage_journal_bypasses_total",
            "Commits with log that were written to RocksDB instead", counters->bypasses),
      Total("sextant_storage_journal_moved_bytes_total", "Log moved from the journal to RocksDB",
            counters->moved_bytes)};
}

std::vector<MetricFamily> GossipMetrics(const GossipRunner* gossip) {
  const GossipCounters c = gossip->counters();
  return {
      Total("sextant_storage_gossip_requests_total", "Requests to peers for missing log records",
            c.requests),
      Total("sextant_storage_gossip_failures_total",
            "Requests to peers that were unanswered, refused or answered with damaged data",
            c.failures),
      Total("sextant_storage_gossip_records_total", "Log records fetched from peers", c.records),
      Total("sextant_storage_rebuild_pages_total", "Pages copied from peers", c.pages),
      Total("sextant_storage_rebuilds_total", "Completed passes of copying pages from peers",
            c.rebuilds),
      Total("sextant_storage_repaired_pages_total", "Damaged page versions replaced",
            c.repaired_pages),
  };
}

std::function<void(absl::Duration)> CommitLatencyObserver(prometheus::Registry* registry) {
  const prometheus::Histogram::BucketBoundaries buckets = {
      50e-6,   100e-6,  200e-6, 400e-6, 800e-6, 1.6e-3, 3.2e-3, 6.4e-3, 12.8e-3,
      25.6e-3, 51.2e-3, 0.1,    0.2,    0.4,    0.8,    1.6,    3.2};
  prometheus::Histogram* const histogram =
      &prometheus::BuildHistogram()
           .Name("sextant_storage_commit_latency_seconds")
           .Help("Time of one commit of the store, its sync included")
           .Register(*registry)
           .Add({}, buckets);
  return [histogram](absl::Duration took) { histogram->Observe(absl::ToDoubleSeconds(took)); };
}

}  // namespace sextant::storage
