// See written_reads.h.
#include "compute-node/volume/written_reads.h"

#include <utility>

#include "absl/cleanup/cleanup.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/await.h"
#include "compute-node/pages/inherited_pages.h"

namespace sextant::compute {
namespace {

constexpr absl::Duration kListTimeout = absl::Seconds(10);

// Makes a call that waits for its answer out of a method of `peer`.
template <typename Reply, typename Method>
auto Blocking(StoragePeer* peer, Method method) {
  return [peer, method](const auto& request) {
    return run::Await<absl::StatusOr<Reply>>(
        [&](const auto& done) { (peer->*method)(request, kListTimeout, done); });
  };
}

SegmentReads ReadsOf(StoragePeer* peer) {
  return {Blocking<protocol::CopyPagesReply>(peer, &StoragePeer::CopyPages),
          Blocking<protocol::ReadLogReply>(peer, &StoragePeer::ReadLog),
          Blocking<protocol::ReadPagesReply>(peer, &StoragePeer::ReadPages)};
}

}  // namespace

absl::StatusOr<WrittenPages> FetchWrittenPages(
    ReadSource* source, VolumeReads* reads, const std::function<StoragePeer&(NodeIndex)>& peer_of,
    const volume::Geometry& geometry, Lsn read_point, PageNo from) {
  ASSIGN_OR_RETURN(const PgId pg, GroupOfPage(geometry, from));
  ASSIGN_OR_RETURN(const ReadGrant grant, source->BeginRead(pg, read_point));
  const absl::Cleanup end_read = [&] { source->EndRead(grant); };
  const WrittenPagesRequest request{.segment = grant.segment,
                                    .epoch = grant.epoch,
                                    .read_point = grant.read_point,
                                    .pg_lsn = grant.pg_lsn,
                                    .from = from,
                                    .group_end = PageNo((pg.value() + 1) * geometry.pages_per_pg)};
  absl::Status error = absl::UnavailableError("no complete segment is connected");
  for (const NodeIndex node : source->CompleteNodes(grant)) {
    absl::StatusOr<WrittenPages> written = ReadWrittenPages(ReadsOf(&peer_of(node)), request);
    if (written.ok() && reads->parent() != nullptr) {
      return AddInheritedPages(reads, grant, from, *std::move(written));
    }
    if (written.ok()) return written;
    error = written.status();
  }
  return absl::UnavailableError(
      Text("cannot list the pages of pg ", pg, ": ", View(error.message())));
}

}  // namespace sextant::compute
