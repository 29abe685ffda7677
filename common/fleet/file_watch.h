// FileWatch: passes the text of a file to its owner whenever it has changed.
//
// A text that the owner refuses is logged once, and so is a file that cannot be read. The owner
// keeps what it had. Thread-safety: Start and Stop from one thread.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/run/periodic_task.h"

namespace sextant::fleet {

class FileWatch {
 public:
  // Returns what is wrong with the text.
  using Use = std::function<absl::Status(const std::string& text)>;

  FileWatch(std::string path, Use use);

  // Calls `use` on a thread of its own: with the present text, and then after each change.
  void Start();
  // No call is under way when it returns.
  void Stop() { task_.Stop(); }
  // One step of that thread. Returns the delay before the next.
  absl::Duration Check();

 private:
  using Content = absl::StatusOr<std::string>;

  const std::string path_;
  const Use use_;
  std::optional<Content> last_read_, last_used_;
  run::PeriodicTask task_;  // last: its thread uses all of the above
};

}  // namespace sextant::fleet
