// What a storage node shows at /metrics. Internal to server/.
#pragma once

#include <prometheus/metric_family.h>
#include <prometheus/registry.h>

#include <functional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "storage-node/server/gossip_runner.h"
#include "storage-node/server/storage_node.h"
#include "storage-node/store/journal/journal_options.h"

namespace sextant::storage {

// Counters and segments.
std::vector<prometheus::MetricFamily> NodeMetrics(const StorageNode* node);
// Of the file system that the data directory is on.
std::vector<prometheus::MetricFamily> DiskMetrics(const std::string& directory,
                                                  uint64_t free_bytes);
std::vector<prometheus::MetricFamily> JournalMetrics(const JournalCounters* counters);
// What the node fetched from its peers.
std::vector<prometheus::MetricFamily> GossipMetrics(const GossipRunner* gossip);

// sextant_storage_commit_latency_seconds. Thread-safe.
std::function<void(absl::Duration)> CommitLatencyObserver(prometheus::Registry* registry);

}  // namespace sextant::storage
