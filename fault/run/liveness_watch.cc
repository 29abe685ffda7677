// See liveness_watch.h.
#include "fault/run/liveness_watch.h"

#include <future>
#include <utility>

#include "common/run/clock.h"
#include "common/run/poll.h"
#include "fault/cluster/operator_view.h"

namespace sextant::fault {

LivenessWatch::LivenessWatch(Sources sources) : sources_(std::move(sources)), check_(run::Now()) {
  task_.Start("liveness", [this] { return Observe(); });
}

absl::Duration LivenessWatch::Observe() {
  const Instant now = run::Now();
  const Progress progress = sources_.progress();
  std::unique_lock lock(mutex_);
  const bool needs_views = check_.NeedsViews(now, progress);
  lock.unlock();
  const std::vector<OperatorView> views = needs_views ? GatherViews() : std::vector<OperatorView>();
  lock.lock();
  check_.Observe(now, progress, views);
  return now + absl::Milliseconds(needs_views ? 500 : 100) - run::Now();
}

std::vector<OperatorView> LivenessWatch::GatherViews() const {
  std::vector<std::future<OperatorView>> pending;
  for (const cli::ClusterState& volume : sources_.volumes()) {
    pending.push_back(std::async(std::launch::async, ViewOfCluster, volume));
  }
  std::vector<OperatorView> views;
  if (!sources_.edge.empty()) views.push_back(ViewOfEdge(sources_.edge));
  for (std::future<OperatorView>& view : pending) views.push_back(view.get());
  return views;
}

void LivenessWatch::AwaitVerdict(int64_t more, absl::Duration timeout) {
  const Instant began = run::Now();
  const Progress before = sources_.progress();
  run::PollUntil(timeout, absl::Milliseconds(10), [&] {
    const Progress now = sources_.progress();
    const std::lock_guard lock(mutex_);
    return (now.commits >= before.commits + more && now.reads >= before.reads + more) ||
           check_.named() > began || !check_.anomalies().empty();
  });
}

void LivenessWatch::Finish(Round* round) {
  task_.Stop();
  round->checked.insert(Rule::kOutagesShow);
  round->alerts.insert(check_.alerts().begin(), check_.alerts().end());
  round->anomalies.insert(round->anomalies.end(), check_.anomalies().begin(),
                          check_.anomalies().end());
}

}  // namespace sextant::fault
