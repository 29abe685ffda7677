// WriterReads: the writer's reads of pages and of the log, from the cache or from segments that
// the acknowledgements show to be complete. PageVolume and WriterVolume describe the methods.
//
// Thread-safety: all methods from any thread, without the volume's mutex. A cache hit does not take
// that mutex.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "common/recovery/written_pages.h"
#include "compute-node/pages/open_read_points.h"
#include "compute-node/pages/volume_reads.h"
#include "compute-node/volume/storage_streams.h"
#include "compute-node/volume/volume_growth.h"
#include "compute-node/volume/writer_state.h"

namespace sextant::compute {

class WriterReads final : private ReadSource {
 public:
  WriterReads(WriterState* state, const StorageStreams* streams, const VolumeGrowth* growth,
              OpenReadPoints* points, PageCache* cache, PageFetcher* fetcher);

  absl::StatusOr<std::unique_ptr<ReadView>> OpenView(Lsn read_point, bool is_of_archive = false);
  absl::StatusOr<PageRef> ReadPage(const ReadView& view, PageNo page);
  void ReadPageAsync(const ReadView& view, PageNo page, VolumeReads::Done done);
  VolumeReads* pages() { return &reads_; }
  void Prefetch(const ReadView& view, const std::vector<PageNo>& pages, PageUse use);
  absl::StatusOr<protocol::ReadLogReply> ReadLog(PgId pg, Lsn after, Lsn through,
                                                 uint64_t max_bytes);
  absl::StatusOr<WrittenPages> ReadWritten(const ReadView& view, PageNo from);
  // Fails the reads under way, and later ones.
  void Shutdown() { reads_.Shutdown(); }

 private:
  // --- ReadSource
  absl::StatusOr<ReadGrant> BeginRead(PgId pg, Lsn at) override;
  void EndRead(const ReadGrant& grant) override;
  std::vector<NodeIndex> CompleteNodes(const ReadGrant& grant) override;
  void Fetched(absl::Duration latency) override;
  void Fenced() override;

  WriterState& state_;
  const StorageStreams& streams_;
  const VolumeGrowth& growth_;
  OpenReadPoints& points_;
  PageCache& cache_;
  VolumeReads reads_;
};

}  // namespace sextant::compute
