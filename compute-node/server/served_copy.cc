// See served_copy.h.
#include "compute-node/server/served_copy.h"

#include <utility>

#include "common/base/status.h"
#include "compute-node/server/role_parts.h"

namespace sextant::server {

absl::StatusOr<std::unique_ptr<ServedCopy>> ServedCopy::Make(const RoleContext& context,
                                                             compute::Adoption adoption,
                                                             AttachedVolume::FindWriter writer) {
  std::unique_ptr<ServedCopy> copy(new ServedCopy(context, std::move(adoption), std::move(writer)));
  compute::WriterVolumeOptions options = context.flags.volume;
  ComputeLatencies& latencies = context.latencies;
  options.on_fetched = [&latencies](absl::Duration took) { latencies.ObservePageRead(took); };
  options.on_grown = [&latencies](absl::Duration took) { latencies.ObserveGrowth(took); };
  options.name_sessions = [served = copy.get()] { return served->attached_.NameReadHolds(); };
  options.on_hold_ended = [&activity = context.activity](const std::string& text) {
    activity.NoteEndedHold(text);
  };
  auto peers = MakePeers(context, &copy->timers_, &options);
  RETURN_IF_ERROR(copy->Open(std::move(options), std::move(peers)));
  return copy;
}

void ServedCopy::ServeNow() {
  attached_.AttachLog(volume_.get(), {.is_mirror = true});
  attached_.AttachSql(volume_.get(), writer_);
  context_.host.SetReady(true);
}

void ServedCopy::End(const absl::Status& why) {
  StopLooking();
  context_.host.SetReady(false);
  if (!is_serving()) return volume_->Shutdown();
  attached_.Detach(why, {.stop = [this] { volume_->Shutdown(); }});
}

}  // namespace sextant::server
