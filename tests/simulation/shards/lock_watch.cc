// See lock_watch.h.
#include "tests/simulation/shards/lock_watch.h"

#include <utility>

#include "sql/request/wire.h"
#include "sql/shard/step_statement.h"
#include "tests/simulation/engine/life.h"

namespace sextant::simulation {

std::optional<SentStep> FindStep(const v1::SqlRequest& request) {
  for (int index = 0; index < request.statements_size(); ++index) {
    if (!request.statements(index).has_step()) continue;
    v1::SqlRequest alone;
    *alone.add_statements() = request.statements(index);
    const shard::Step step = sql::FromProto(&alone).statements[0].step->step;
    return SentStep{step.kind, step.shard, step.time != absl::InfiniteDuration(),
                    static_cast<uint64_t>(index)};
  }
  return std::nullopt;
}

class LockWatch::Stream final : public client::SqlStream {
 public:
  Stream(LockWatch* watch, std::unique_ptr<client::SqlStream> inner)
      : SqlStream(inner->address()),
        watch_(*watch),
        inner_(std::move(inner)),
        held_(watch_.held_.emplace(watch_.held_.end())) {}
  ~Stream() override { watch_.held_.erase(held_); }

  bool Send(const v1::SqlRequest& request) override {
    held_->client = request.on_behalf_of().key();
    step_ = FindStep(request);
    if (step_.has_value()) watch_.CheckWait(held_->client, *step_);
    return inner_->Send(request);
  }
  bool Receive(v1::SqlResponse* response) override {
    if (!inner_->Receive(response)) return false;
    const bool is_done = step_.has_value() && response->statements_done() > step_->index;
    if (is_done && step_->kind == shard::Step::kLock) held_->lock = step_->shard;
    if (is_done && step_->kind == shard::Step::kYield) held_->lock.reset();
    if (!response->in_transaction() || response->is_rolled_back()) held_->lock.reset();
    return true;
  }
  absl::Status CheckSize(const v1::SqlRequest& request) const override {
    return inner_->CheckSize(request);
  }
  const absl::Status& end() override { return inner_->end(); }
  bool is_unanswered_unbegun() override { return inner_->is_unanswered_unbegun(); }
  void Cancel() override { inner_->Cancel(); }

 private:
  LockWatch& watch_;
  const std::unique_ptr<client::SqlStream> inner_;
  const std::list<Held>::iterator held_;
  std::optional<SentStep> step_;  // of the last request
};

std::unique_ptr<client::SqlStream> LockWatch::Watch(std::unique_ptr<client::SqlStream> stream) {
  return std::make_unique<Stream>(this, std::move(stream));
}

void LockWatch::CheckWait(uint64_t client, const SentStep& step) {
  const bool awaits_row = step.kind == shard::Step::kAwait;
  const bool awaits_lock = step.kind == shard::Step::kLock && !step.has_time_limit;
  for (const Held& held : held_) {
    if (held.client != client || !held.lock.has_value() || Life::IsOver()) continue;
    if (!awaits_row && !(awaits_lock && step.shard < *held.lock)) continue;
    sim_.Violate("H5", "a transaction holds the write lock of shard ", *held.lock,
                 ", and waits for ", awaits_row ? "a row" : "that", " of shard ", step.shard);
  }
}

}  // namespace sextant::simulation
