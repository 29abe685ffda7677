// See file_watch.h.
#include "common/fleet/file_watch.h"

#include <spdlog/spdlog.h>

#include <utility>

#include "common/file/file.h"
#include "common/rpc/logging.h"

namespace sextant::fleet {
namespace {

constexpr absl::Duration kCheckInterval = absl::Milliseconds(500);
// An editor may write in several steps, so a new text must stay the same for so long.
constexpr absl::Duration kSettleTime = absl::Milliseconds(50);

}  // namespace

FileWatch::FileWatch(std::string path, Use use) : path_(std::move(path)), use_(std::move(use)) {}

void FileWatch::Start() {
  task_.Start("file-watch", [this] { return Check(); });
}

absl::Duration FileWatch::Check() {
  const Content content = file::Read(path_);
  if (std::exchange(last_read_, content) != content) return kSettleTime;
  if (last_used_ == content) return kCheckInterval;
  last_used_ = content;
  const absl::Status status = content.ok() ? use_(*content) : content.status();
  if (!status.ok()) {
    spdlog::error("a changed file cannot be used; its previous content stays in effect{}",
                  rpc::Fields("file", path_, "error", status));
  }
  return kCheckInterval;
}

}  // namespace sextant::fleet
