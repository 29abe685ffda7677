// See reads_warning.h.
#include "compute-node/pages/reads_warning.h"

#include "common/rpc/logging.h"
#include "spdlog/spdlog.h"

namespace sextant::compute {

void Log(const ReadsWarning& warning, const std::function<std::string()>& name_sessions) {
  if (warning.kind == ReadsWarning::Kind::kNone) return;
  spdlog::warn("{}{}",
               warning.kind == ReadsWarning::Kind::kLarge
                   ? "a long read keeps the log from being collected"
                   : "aborting reads whose snapshots are no longer kept",
               rpc::Fields("held_bytes", warning.held.bytes, "seconds",
                           absl::ToInt64Seconds(warning.held.age), "sessions",
                           name_sessions ? name_sessions() : "", "readers", warning.readers));
}

}  // namespace sextant::compute
