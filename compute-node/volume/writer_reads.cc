// See writer_reads.h.
#include "compute-node/volume/writer_reads.h"

#include <algorithm>
#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/clock.h"
#include "common/run/await.h"
#include "compute-node/volume/written_reads.h"

namespace sextant::compute {
namespace {

constexpr absl::Duration kReadLogTimeout = absl::Seconds(5);

}  // namespace

WriterReads::WriterReads(WriterState* state, const StorageStreams* streams,
                         const VolumeGrowth* growth, OpenReadPoints* points, PageCache* cache,
                         PageFetcher* fetcher)
    : state_(*state),
      streams_(*streams),
      growth_(*growth),
      points_(*points),
      cache_(*cache),
      reads_(cache, fetcher, this, state->options().parent.get()) {}

absl::StatusOr<std::unique_ptr<ReadView>> WriterReads::OpenView(Lsn read_point,
                                                                bool is_of_archive) {
  RETURN_IF_ERROR(state_.CheckOpen());
  const WriterState::Lock lock = state_.lock();
  if (const Lsn head = state_.writer().head(); read_point > head) {
    return absl::OutOfRangeError(
        Text("read point ", read_point, " is above the last commit, ", head));
  }
  return points_.OpenView(read_point, is_of_archive);
}

absl::StatusOr<PageRef> WriterReads::ReadPage(const ReadView& view, PageNo page) {
  const Lsn at = view.read_point();
  RETURN_IF_ERROR(points_.CheckKept(at));
  if (PageRef hit = cache_.Get(page, at)) return hit;
  RETURN_IF_ERROR(state_.CheckOpen());
  ASSIGN_OR_RETURN(const PgId pg, GroupOfPage(growth_.geometry(), page));
  return reads_.ReadBlocking(pg, page, at, rpc::SteadyNow() + view.patience(),
                             view.fetch_counter());
}

void WriterReads::ReadPageAsync(const ReadView& view, PageNo page, VolumeReads::Done done) {
  const Lsn at = view.read_point();
  if (absl::Status open = state_.CheckOpen(); !open.ok()) return done(std::move(open));
  if (absl::Status kept = points_.CheckKept(at); !kept.ok()) return done(std::move(kept));
  const absl::StatusOr<PgId> pg = GroupOfPage(growth_.geometry(), page);
  if (!pg.ok()) return done(pg.status());
  reads_.Read(*pg, page, at, rpc::SteadyNow() + view.patience(), std::move(done),
              view.fetch_counter());
}

void WriterReads::Prefetch(const ReadView& view, const std::vector<PageNo>& pages, PageUse use) {
  if (state_.phase() == VolumePhase::kOpen) reads_.Prefetch(growth_.geometry(), view, pages, use);
}

absl::StatusOr<protocol::ReadLogReply> WriterReads::ReadLog(PgId pg, Lsn after, Lsn through,
                                                            uint64_t max_bytes) {
  RETURN_IF_ERROR(state_.CheckOpen());
  ASSIGN_OR_RETURN(const ReadGrant grant, BeginRead(pg, state_.published_vdl()));
  const std::vector<NodeIndex> nodes = CompleteNodes(grant);
  EndRead(grant);  // PGMRPL protects pages, not the log
  const protocol::ReadLogRequest request{.segment = grant.segment,
                                         .epoch = grant.epoch,
                                         .after = after,
                                         .through = through,
                                         .max_bytes = max_bytes};
  using Reply = absl::StatusOr<protocol::ReadLogReply>;
  Reply reply = absl::UnavailableError(Text("no complete segment of pg ", pg, " is connected"));
  for (const NodeIndex node : nodes) {
    reply = run::Await<Reply>(
        [&](const auto& done) { streams_.peer(node).ReadLog(request, kReadLogTimeout, done); });
    if (absl::IsFailedPrecondition(reply.status())) Fenced();
    if (reply.ok() || absl::IsFailedPrecondition(reply.status())) break;
  }
  return reply;
}

absl::StatusOr<WrittenPages> WriterReads::ReadWritten(const ReadView& view, PageNo from) {
  RETURN_IF_ERROR(state_.CheckOpen());
  RETURN_IF_ERROR(points_.CheckKept(view.read_point()));
  const auto peer_of = [this](NodeIndex node) -> StoragePeer& { return streams_.peer(node); };
  return FetchWrittenPages(this, &reads_, peer_of, growth_.geometry(), view.read_point(), from);
}

absl::StatusOr<ReadGrant> WriterReads::BeginRead(PgId pg, Lsn at) {
  const WriterState::Lock lock = state_.lock();
  if (state_.is_shut_down()) return ShuttingDownError();
  Writer& writer = state_.writer();
  if (writer.is_fenced()) return state_.error();
  const RecoveredVolume& recovered = state_.recovered();
  ReadGrant grant;
  grant.segment = {recovered.descriptor.volume, pg};
  grant.epoch = recovered.epoch;
  grant.read_point = std::min(at, writer.vdl());
  // The last LSN of the protection group at VDL: as much as it needs at the read point, or more,
  // but never more than the read point itself asks for.
  grant.pg_lsn = std::min(writer.DurableTail(pg), grant.read_point);
  grant.page_bytes = recovered.descriptor.geometry.page_bytes;
  grant.geometry = writer.geometry();
  points_.Open(grant.read_point);
  return grant;
}

void WriterReads::EndRead(const ReadGrant& grant) {
  const WriterState::Lock lock = state_.lock();
  points_.Close(grant.read_point);
}

std::vector<NodeIndex> WriterReads::CompleteNodes(const ReadGrant& grant) {
  std::vector<NodeIndex> nodes;
  const WriterState::Lock lock = state_.lock();
  for (quorum::Slot slot = 0; slot < quorum::kMaxSlots; ++slot) {
    const MemberAddress address{grant.segment.pg, slot};
    const std::optional<NodeIndex> node = streams_.NodeOf(address);
    if (!node) continue;
    const Members& members = state_.writer().members();
    const bool is_complete = members.Progress(address).scl >= grant.pg_lsn;
    if (is_complete && members.MayServePages(address)) nodes.push_back(*node);
  }
  return nodes;
}

void WriterReads::Fetched(absl::Duration latency) {
  if (state_.options().on_fetched) state_.options().on_fetched(latency);
}

// A refused read means the same as a refused batch: another writer has the volume.
void WriterReads::Fenced() {
  WriterState::Lock lock = state_.lock();
  if (state_.is_shut_down()) return;
  state_.writer().ReadFenced();
  state_.FinishStep(std::move(lock));
}

}  // namespace sextant::compute
