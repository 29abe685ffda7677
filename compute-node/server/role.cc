// See role.h. The one place that knows every role.
#include "compute-node/server/role.h"

#include "common/base/text.h"
#include "compute-node/server/binlog_replica_role.h"
#include "compute-node/server/binlog_source_role.h"
#include "compute-node/server/mirror_role.h"
#include "compute-node/server/reader_role.h"
#include "compute-node/server/writer_role.h"

namespace sextant::server {
namespace {

absl::Status OnlyTheWriter(RoleKind kind) {
  return absl::FailedPreconditionError(
      Text("this node is a ", NameOf(kind),
           ", and only the writer changes members: ask it, or in a following region the mirror"));
}

}  // namespace

void Role::ReplaceSegment(const v1::ReplaceSegmentRequest&,
                          std::function<void(absl::Status)> done) {
  done(OnlyTheWriter(kind()));
}

absl::Status Role::UndoReplace(const v1::UndoReplaceRequest&) { return OnlyTheWriter(kind()); }

absl::Status Role::BecomeReader(VolumeEpoch /*epoch*/) {
  return absl::AbortedError(Text("this node is a ", NameOf(kind()), ", not the writer"));
}

absl::Status Role::HandOver() {
  return absl::FailedPreconditionError(
      Text("this node is a ", NameOf(kind()), ", and only the writer hands over: ask it"));
}

absl::StatusOr<std::unique_ptr<Role>> MakeRole(RoleKind kind, const RoleContext& context) {
  switch (kind) {
    case RoleKind::kWriter:
      return std::make_unique<WriterRole>(context);
    case RoleKind::kReader:
      return std::make_unique<ReaderRole>(context);
    case RoleKind::kMirror:
      return std::make_unique<MirrorRole>(context);
    case RoleKind::kBinlogSource:
      return std::make_unique<BinlogSourceRole>(context);
    case RoleKind::kBinlogReplica:
      return std::make_unique<BinlogReplicaRole>(context);
  }
  return absl::InvalidArgumentError("no such role");
}

}  // namespace sextant::server
