// See wait_line.h.
#include "cli/sql/wait_line.h"

#include <utility>

#include "common/base/printable.h"
#include "common/rpc/status_poller.h"
#include "common/run/clock.h"

namespace sextant::cli {

std::string DetailOfNode(const std::string& address) {
  if (address.empty()) return "";
  const auto answers = rpc::StatusPoller().PollAll({address}, rpc::BriefComputeQuery());
  const absl::StatusOr<v1::ComputeStatus>& status = answers.front().status;
  return status.ok() && status->detail() != status->phase() ? status->detail() : "";
}

WaitLine::WaitLine(std::ostream* terminal, std::function<std::string()> describe,
                   absl::Duration interval)
    : terminal_(*terminal), describe_(std::move(describe)), interval_(interval) {
  task_.Start("wait-line", [this] {
    Refresh();
    return interval_;
  });
}

void WaitLine::Begin() {
  const std::lock_guard lock(mutex_);
  since_ = run::Now();
}

void WaitLine::End() {
  const std::lock_guard lock(mutex_);
  since_ = Instant::Max();
  Draw("");
}

void WaitLine::Refresh() {
  std::unique_lock lock(mutex_);
  const Instant since = since_;
  if (run::Now() < since + interval_) return;
  lock.unlock();
  const std::string text = Printable(describe_());
  lock.lock();
  if (since_ == since) Draw(text);
}

void WaitLine::Draw(const std::string& text) {
  if (text.empty() && !is_drawn_) return;
  is_drawn_ = !text.empty();
  terminal_ << "\r\033[K";
  // Wrapping is off meanwhile, because only one line can be wiped.
  if (is_drawn_) terminal_ << "\033[?7l" + text + "\033[?7h";
  terminal_.flush();
}

}  // namespace sextant::cli
