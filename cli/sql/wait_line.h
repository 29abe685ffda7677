// WaitLine: a line on a terminal that shows what a node is busy with while its answer is awaited.
//
// Thread-safety: Begin and End from one thread. It draws only between them, on a thread of its own.
#pragma once

#include <functional>
#include <mutex>
#include <ostream>
#include <string>

#include "common/base/instant.h"
#include "common/run/periodic_task.h"

namespace sextant::cli {

// The detail of the node's status, which names a long holder of the write lock. It may be empty.
std::string DetailOfNode(const std::string& address);

class WaitLine {
 public:
  // `describe` may block. Nothing is shown while it returns an empty text.
  WaitLine(std::ostream* terminal, std::function<std::string()> describe,
           absl::Duration interval = absl::Seconds(1));

  void Begin();
  void End();  // wipes the line

 private:
  void Refresh();
  void Draw(const std::string& text);  // with mutex_ held

  std::ostream& terminal_;
  const std::function<std::string()> describe_;
  const absl::Duration interval_;
  std::mutex mutex_;
  Instant since_ = Instant::Max();  // max: nothing is awaited
  bool is_drawn_ = false;
  run::PeriodicTask task_;
};

}  // namespace sextant::cli
