// See copy_source.h.
#include "cli/operations/backup/copy_source.h"

#include <algorithm>
#include <iostream>
#include <memory>
#include <vector>

#include "cli/command/compute_nodes.h"
#include "cli/operations/backup/export_hold.h"
#include "cli/operations/backup/storage_export.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/status_wire.h"

namespace sextant::cli {
namespace {

// A silent endpoint that the node does not know may be the writer in another region.
bool AreAllInRegionOf(const v1::ComputeStatus& node, const std::vector<ComputeNodeAnswer>& all) {
  return std::ranges::all_of(all, [&node](const ComputeNodeAnswer& other) {
    if (other.status.ok()) return other.status->region() == node.region();
    return std::ranges::any_of(node.compute_nodes(), [&other](const v1::ComputeNodeAddress& known) {
      return other.address.ends_with(known.address());
    });
  });
}

absl::Status CopyFromStorage(const GlobalOptions& options, const Cluster& cluster,
                             const CopyRequest& request, const CopyPages& copy) {
  ASSIGN_OR_RETURN(const StoredVolume stored, cluster.Storage());
  ASSIGN_OR_RETURN(const VolumeId volume, IdOfStored(stored));
  ExportHold hold(options);
  return copy(PagesOfStorage(stored, request.accepted, [&hold] { hold.NoteProgress(); }), volume);
}

}  // namespace

bool IsOutage(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

absl::StatusOr<CopySource> ChooseCopySource(const Cluster& cluster, const CopyRequest& request) {
  const absl::StatusOr<std::vector<ComputeNodeAnswer>> answers = cluster.AskComputeNodes();
  const absl::StatusOr<WriterAnswer> node = answers.ok() ? WriterAmong(*answers) : answers.status();
  if (!node.ok()) {
    const bool needs_no_node =
        request.from_storage || (request.as_of.is_now() && IsOutage(node.status()));
    if (!needs_no_node) return node.status();
    return CopySource{.old_region = cluster.RegionName()};
  }
  RETURN_IF_ERROR(CheckHasVolume(*node));
  const v1::ComputeStatus& status = node->status;
  CopySource source{.node = node->address, .volume = VolumeId(status.volume())};
  // An LSN means the same at every node, and one that lacks it refuses.
  if (request.as_of.lsn != Lsn()) return source;
  if (!rpc::IsOpenAs(status, RoleKind::kWriter)) source.old_region = status.region();
  const bool is_named = !cluster.RegionName().empty() || AreAllInRegionOf(status, *answers);
  if (!source.old_region.empty() && !is_named && !request.from_storage) {
    return absl::UnavailableError(
        Text("no writer answers, and region ", status.region(),
             " is possibly old: to copy it anyway, give only its nodes as --endpoints"));
  }
  if (rpc::HasOpenVolume(status) && !request.from_storage) return source;
  if (request.as_of.is_now()) return CopySource{.old_region = source.old_region};
  return absl::UnavailableError(
      "no writer is open, and only it knows all commits up to a time: retry, or give an LSN");
}

absl::Status CopyDatabase(const GlobalOptions& options, const CopyRequest& request,
                          const CopyPages& copy) {
  RETURN_IF_ERROR(CheckMode(options, "log"));
  const std::unique_ptr<Cluster> cluster = ClusterOf(options);
  ASSIGN_OR_RETURN(const CopySource source, ChooseCopySource(*cluster, request));
  absl::Status copied;
  bool needs_storage = source.node.empty();
  if (!needs_storage) {
    // An outage of the target is no reason for another source.
    const auto pages = [&](const backup::TakePage& take) {
      absl::StatusOr<Lsn> read = backup::PagesOfNode(source.node, request.as_of)(take);
      needs_storage = request.as_of.is_now() && IsOutage(read.status());
      return read;
    };
    copied = copy(pages, source.volume);
  }
  if (needs_storage) copied = CopyFromStorage(options, *cluster, request, copy);
  RETURN_IF_ERROR(copied);
  if (needs_storage && !request.from_storage) {
    std::cerr << "note: no writer serves, so the storage nodes were read\n";
  }
  if (!source.old_region.empty()) {
    std::cerr << "note: the copy is possibly old, because region " << source.old_region
              << " has no writer\n";
  }
  return absl::OkStatus();
}

}  // namespace sextant::cli
