// See served_copy.h.
#include "compute-node/server/served_copy.h"

#include <utility>

#include "common/base/status.h"
#include "compute-node/service/read_holds.h"

namespace sextant::server {

absl::StatusOr<std::unique_ptr<ServedCopy>> ServedCopy::Make(const RoleContext& context,
                                                             compute::Adoption adoption,
                                                             NamesWriter writer) {
  std::unique_ptr<ServedCopy> copy(new ServedCopy(context, std::move(adoption), std::move(writer)));
  compute::WriterVolumeOptions options = context.flags.volume;
  ComputeLatencies& latencies = context.latencies;
  options.on_fetched = [&latencies](absl::Duration took) { latencies.ObservePageRead(took); };
  options.on_grown = [&latencies](absl::Duration took) { latencies.ObserveGrowth(took); };
  options.name_sessions = [served = copy.get()] {
    std::string names;
    served->sql_.Ask(
        [&](const sql::SqlExecutor& sql) { names = NameReadHolds(sql, served->volume()); });
    return names;
  };
  RETURN_IF_ERROR(copy->Open(std::move(options), MakePeers(context.flags, &copy->timers_)));
  return copy;
}

void ServedCopy::ServeNow() {
  log_ = std::make_unique<VolumeBackend>(volume_.get(), &tickets_, VolumeServiceOptions{});
  context_.volume.Attach(log_.get());
  redo_ = std::make_unique<RedoBackend>(volume_.get());
  context_.redo.Attach(redo_.get());
  sql_.Serve([this] {
    auto sql = std::make_unique<sql::SqlExecutor>(
        volume_.get(), &tickets_,
        MakeReadOnlySqlOptions(context_.flags, &context_.activity, writer_));
    context_.sql.Attach(sql.get());
    return sql;
  });
  context_.host.SetReady(true);
}

void ServedCopy::End(const absl::Status& why) {
  StopLooking();
  context_.host.SetReady(false);
  sql::SqlExecutor* const sql = sql_.Close();
  if (is_serving()) {
    context_.sql.Detach(why);
    context_.volume.Detach(log_.get(), why);
    context_.redo.Detach(redo_.get(), why);
  }
  tickets_.Shutdown();
  if (sql != nullptr) sql->CloseSessions(why);
  volume_->Shutdown();
  if (!is_serving()) return;
  context_.sql.AwaitUnused(kAnswerPatience);
  context_.volume.AwaitUnused(log_.get(), kAnswerPatience);
  context_.redo.AwaitUnused(redo_.get(), kAnswerPatience);
  sql->Stop();
}

}  // namespace sextant::server
