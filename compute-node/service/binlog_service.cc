// See binlog_service.h.
#include "compute-node/service/binlog_service.h"

#include <fcntl.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/time/clock.h"
#include "binlog-mode/engine/position_table.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/rpc/logging.h"
#include "common/rpc/status.h"
#include "common/run/thread.h"
#include "compute-node/service/admission.h"

namespace sextant::server {
namespace {

using binlog::TxnSeq;

constexpr size_t kPieceBytes = 1 << 20;  // well below the largest message
constexpr absl::Duration kHeartbeat = absl::Milliseconds(200);
constexpr absl::Duration kSyncPatience = absl::Seconds(10);

absl::Status NotBinlog() {
  return absl::UnavailableError("this node has no binlog, or is changing its role: ask again");
}

absl::Status NotSource() { return absl::FailedPreconditionError("this node is not the source"); }
absl::Status ClientGone() { return absl::CancelledError("the other side went away"); }

// One piece in messages of bounded size.
bool Send(grpc::ServerReaderWriter<v1::BinlogFollowResponse, v1::BinlogFollowRequest>* stream,
          const std::string& bytes, TxnSeq head) {
  for (size_t at = 0; at < bytes.size() || at == 0; at += kPieceBytes) {
    v1::BinlogFollowResponse response;
    response.set_transactions(bytes.substr(at, kPieceBytes));
    response.set_is_more(at + kPieceBytes < bytes.size());
    response.set_head(head.value());
    if (!stream->Write(response)) return false;
  }
  return true;
}

}  // namespace

void FillState(const binlog::NodeState& state, v1::BinlogStatus* status) {
  status->set_tenure(state.tenure);
  status->set_held(state.held);
  status->set_pledged(state.pledges.highest);
  status->set_is_whole(state.is_whole);
  status->set_followed_acks(static_cast<uint32_t>(state.acks));
  if (const std::optional<binlog::Pledge> awaited = binlog::Awaited(state.pledges, state.tenure)) {
    status->mutable_awaited()->set_tenure(awaited->tenure);
    status->mutable_awaited()->set_candidate(awaited->candidate);
  }
}

BinlogService::BinlogService(auth::Authenticator* authenticator)
    : authenticator_(authenticator), node_(NotBinlog()) {}

template <typename Handler>
grpc::Status BinlogService::WithNode(const grpc::ServerContext& context, const Handler& handle) {
  const absl::Status admitted = AdmitNode(authenticator_, context, auth::Permission::kUseLog);
  if (!admitted.ok()) return rpc::ToGrpc(admitted);
  const auto node = node_.Take();
  return rpc::ToGrpc(node.ok() ? handle(**node) : node.status());
}

grpc::Status BinlogService::Follow(grpc::ServerContext* context, FollowStream* stream) {
  return WithNode(*context, [&](BinlogNode& node) -> absl::Status {
    binlog::SourceEngine* const source = node.source();
    if (source == nullptr) return NotSource();
    v1::BinlogFollowRequest first;
    if (!stream->Read(&first) || !first.has_hello()) return ClientGone();
    ASSIGN_OR_RETURN(const auto received, binlog::GtidSet::Parse(first.hello().received()));
    v1::BinlogStatus self;
    node.FillStatus(&self);
    v1::BinlogFollowResponse welcome;
    welcome.mutable_welcome()->set_node(self.node());
    welcome.mutable_welcome()->set_tenure(self.tenure());
    welcome.mutable_welcome()->set_history(self.history());
    welcome.mutable_welcome()->set_acks(self.acks());
    welcome.mutable_welcome()->set_begun(source->data().state().begun.value());
    if (!stream->Write(welcome)) return ClientGone();
    const binlog::ReplicaCopy replica{first.hello().node(),
                                      binlog::ReplicaId(first.hello().replica())};
    ASSIGN_OR_RETURN(const TxnSeq from, source->Join(replica, received));
    absl::StatusOr<binlog::BinlogReader> reader =
        binlog::BinlogReader::At(&source->data().store(), from);
    if (!reader.ok()) {  // purged: said before the stream can only be broken off
      source->Leave(replica);
      return reader.status();
    }
    spdlog::info("a replica follows{}",
                 rpc::Fields("node", first.hello().node(), "from", from.value()));
    run::Thread acks("binlog-acks", [&] {
      v1::BinlogFollowRequest request;
      while (stream->Read(&request)) {
        const absl::Status acked = source->Acked(replica, TxnSeq(request.acked_through()));
        if (acked.ok()) continue;
        spdlog::warn("a replica sent an invalid acknowledgement{}", rpc::Fields("error", acked));
        break;
      }
      context->TryCancel();  // whoever cannot acknowledge follows no more
    });
    absl::Status over = Serve(*source, stream, *std::move(reader), *context);
    context->TryCancel();
    acks.join();
    source->Leave(replica);
    spdlog::info("a replica has left{}", rpc::Fields("node", first.hello().node(), "why", over));
    return over;
  });
}

absl::Status BinlogService::Serve(binlog::SourceEngine& source, FollowStream* stream,
                                  binlog::BinlogReader reader, const grpc::ServerContext& context) {
  while (!context.IsCancelled()) {
    const TxnSeq synced = source.AwaitSynced(TxnSeq(reader.next().value() - 1), kHeartbeat);
    if (source.is_stopping()) return absl::UnavailableError("this node is no longer the source");
    ASSIGN_OR_RETURN(const binlog::BinlogReader::Piece piece, reader.Next(synced, kPieceBytes));
    RETURN_IF_ERROR(AdmitNode(authenticator_, context, auth::Permission::kUseLog));  // not revoked
    if (!Send(stream, piece.bytes, synced)) break;
  }
  return ClientGone();
}

grpc::Status BinlogService::Snapshot(grpc::ServerContext* context, const v1::SnapshotRequest*,
                                     grpc::ServerWriter<v1::SnapshotChunk>* stream) {
  return WithNode(*context, [&](BinlogNode& node) {
    return node.source() != nullptr ? SendSnapshot(node, stream) : NotSource();
  });
}

absl::Status BinlogService::SendSnapshot(BinlogNode& node,
                                         grpc::ServerWriter<v1::SnapshotChunk>* stream) {
  binlog::SourceEngine& source = *node.source();
  const std::string path =
      Text(source.data().database_path(), ".copy-", absl::ToUnixNanos(absl::Now()));
  struct Remover {
    std::string path;
    ~Remover() {
      std::error_code ignored;
      for (const char* end : {"", "-wal", "-shm"}) std::filesystem::remove(path + end, ignored);
    }
  } remover{path};
  RETURN_IF_ERROR(source.data().CopyTo(path));
  binlog::Gtid at;
  {
    ASSIGN_OR_RETURN(const binlog::DatabasePtr copy, binlog::OpenDatabase(path));
    ASSIGN_OR_RETURN(at, binlog::ReadPosition(copy.get()));
  }
  // What the copy shows must not be lost by the source.
  if (at.seq > TxnSeq(0) &&
      source.AwaitSynced(TxnSeq(at.seq.value() - 1), kSyncPatience) < at.seq) {
    return absl::UnavailableError("the binlog was not synced in time: ask again");
  }
  ASSIGN_OR_RETURN(const file::File file, file::File::Open(path, O_RDONLY));
  ASSIGN_OR_RETURN(const uint64_t total, file.Size());
  v1::SnapshotChunk chunk;
  chunk.set_history(source.status().history.Through(at.seq).ToString());
  chunk.set_total_bytes(total);
  chunk.set_tenure(source.status().tenure);
  for (uint64_t offset = 0; offset < total; offset += kPieceBytes) {
    ASSIGN_OR_RETURN(*chunk.mutable_data(), file.ReadAt(offset, kPieceBytes));
    if (!stream->Write(chunk)) return ClientGone();
    chunk.Clear();
  }
  return absl::OkStatus();
}

grpc::Status BinlogService::GetStatus(grpc::ServerContext* context, const v1::BinlogStatusRequest*,
                                      v1::BinlogStatus* response) {
  return WithNode(*context, [&](BinlogNode& node) -> absl::Status {
    node.FillStatus(response);
    const std::shared_ptr<binlog::LocalData> data = node.data();
    if (data == nullptr) return absl::OkStatus();
    const std::vector<binlog::BinlogFile> files = data->store().files();
    for (size_t i = 0; i < files.size(); ++i) {
      v1::BinlogFileInfo* info = response->add_files();
      info->set_number(files[i].number);
      info->set_bytes(files[i].bytes);
      info->set_is_closed(files[i].is_closed);
      info->set_first_seq(files[i].before.last().value() + 1);
      info->set_last_seq(i + 1 < files.size() ? files[i + 1].before.last().value()
                                              : data->store().history().last().value());
    }
    return absl::OkStatus();
  });
}

grpc::Status BinlogService::Pledge(grpc::ServerContext* context,
                                   const v1::BinlogPledgeRequest* request,
                                   v1::BinlogStatus* response) {
  return WithNode(*context, [&](BinlogNode& node) -> absl::Status {
    RETURN_IF_ERROR(node.Pledge({request->tenure(), request->candidate()}));
    node.FillStatus(response);  // not before: what it holds now is all that it acknowledged
    return absl::OkStatus();
  });
}

grpc::Status BinlogService::Read(grpc::ServerContext* context, const v1::ReadBinlogRequest* request,
                                 grpc::ServerWriter<v1::BinlogChunk>* stream) {
  return WithNode(*context, [&](BinlogNode& node) -> absl::Status {
    const std::shared_ptr<binlog::LocalData> data = node.data();
    if (data == nullptr) return NotBinlog();
    const TxnSeq oldest = data->store().files().front().before.last().Next();
    const TxnSeq from = request->from() == 0 ? oldest : TxnSeq(request->from());
    TxnSeq through = node.synced();
    if (request->through() > 0) through = std::min(through, TxnSeq(request->through()));
    if (from > through) return absl::OkStatus();
    ASSIGN_OR_RETURN(binlog::BinlogReader reader, binlog::BinlogReader::At(&data->store(), from));
    for (;;) {
      ASSIGN_OR_RETURN(const binlog::BinlogReader::Piece piece, reader.Next(through, kPieceBytes));
      if (piece.bytes.empty()) return absl::OkStatus();
      for (size_t at = 0; at < piece.bytes.size(); at += kPieceBytes) {
        v1::BinlogChunk chunk;
        chunk.set_data(piece.bytes.substr(at, kPieceBytes));
        if (!stream->Write(chunk)) return ClientGone();
      }
    }
  });
}

grpc::Status BinlogService::Purge(grpc::ServerContext* context,
                                  const v1::PurgeBinlogRequest* request,
                                  v1::PurgeBinlogResponse* response) {
  return WithNode(*context, [&](BinlogNode& node) -> absl::Status {
    const std::shared_ptr<binlog::LocalData> data = node.data();
    if (data == nullptr) return NotBinlog();
    // What is not in the synced data yet is still needed after a crash; nor are followers cut off.
    TxnSeq through(request->through());
    if (binlog::SourceEngine* source = node.source(); source != nullptr) {
      RETURN_IF_ERROR(source->Checkpoint());
      through = std::min(through, source->PurgeableThrough());
    } else {
      through = std::min(through, data->checkpointed());
    }
    ASSIGN_OR_RETURN(const size_t purged, data->store().Purge(through));
    response->set_files(static_cast<uint32_t>(purged));
    return absl::OkStatus();
  });
}

}  // namespace sextant::server
