// See export_hold.h.
#include "cli/operations/backup/export_hold.h"

#include <string>
#include <utility>
#include <vector>

#include "cli/command/compute_nodes.h"
#include "common/rpc/status_wire.h"

namespace sextant::cli {

ExportHold::ExportHold(const GlobalOptions& options) {
  constexpr absl::Duration kRenewalInterval = absl::Seconds(1);
  const absl::StatusOr<WriterAnswer> writer = AskWriterOfVolume(options);
  if (!writer.ok() || !rpc::HasOpenVolume(writer->status)) return;
  // In a region that follows, the mirror decides what the storage nodes keep.
  const bool is_mirror = rpc::RoleOf(writer->status) == RoleKind::kMirror;
  client::VolumeOptions at_writer{.preference = is_mirror ? client::Preference::kOnly
                                                          : client::Preference::kWriter};
  const std::vector<std::string> nodes = {writer->address};
  auto point = client::Volume(nodes, at_writer).Hold({.lsn = writer->status.vdl()});
  if (!point.ok()) return;
  point_ = *std::move(point);
  // The hold waits for a new writer, but the end of the export must not.
  at_writer.patience = kRenewalInterval;
  const auto volume = std::make_shared<client::Volume>(nodes, at_writer);
  renewer_.Start("export-hold", [this, volume, kRenewalInterval] {
    // Any scan at a point renews its holds.
    if (has_progressed_.exchange(false)) {
      volume->ReadPages(0, 1, point_->lsn(), [](auto, auto) { return true; }).IgnoreError();
    }
    return kRenewalInterval;
  });
}

}  // namespace sextant::cli
