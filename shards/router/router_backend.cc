// See router_backend.h.
#include "shards/router/router_backend.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "shards/router/delivery.h"
#include "shards/router/local_db.h"
#include "sql/request/transaction_rules.h"

namespace sextant::shard {
namespace {

// Most of them wait for a shard. The pool starts more when all are busy for long.
constexpr int kRouterThreads = 64;

bool IsSmall(const sql::Request& request) {
  if (request.statements.size() != 1) return false;
  const sql::Statement& statement = request.statements[0];
  size_t bytes = statement.sql.size() + BytesOf(statement.parameters);
  for (const auto& [name, value] : statement.named_parameters) bytes += BytesOf({value});
  return bytes <= run::QuickWait::kMaxRequestBytes;
}

}  // namespace

class RouterBackends::Backend final : public RouterBackend {
 public:
  Backend(RouterBackends* owner, std::unique_ptr<Shards> shards, bool may_wait)
      : owner_(*owner),
        may_wait_(may_wait),
        state_(std::make_shared<State>(owner->router_.get(), std::move(shards))) {}

  // A rollback may block, and so may the end of a session with settings.
  ~Backend() override {
    const std::lock_guard lock(owner_.mutex_);
    owner_.open_.erase(this);
    if (state_->in_transaction || state_->has_settings)
      owner_.pool_->Post([state = std::move(state_)] {});
  }

  void Execute(sql::Request request, std::shared_ptr<sql::ResponseSink> sink,
               std::function<void()> finished) override {
    const auto delivery = std::make_shared<Delivery>(owner_.pool_.get(), std::move(request),
                                                     std::move(sink), std::move(finished));
    {
      const std::lock_guard lock(mutex_);
      delivery_ = delivery;
    }
    // While others are under way, the listener's thread has better things to do than to wait.
    const bool is_alone = owner_.busy_++ == 0;
    RouterSession& session = state_->session;
    const auto await = [&](absl::Duration patience) { return session.AwaitAhead(patience); };
    if (IsSmall(delivery->request()) && session.SendAhead(delivery->request()) && may_wait_ &&
        is_alone && owner_.quick_wait_.IsWorthwhile() && owner_.quick_wait_.Wait(await)) {
      return Answer(&owner_, std::shared_ptr(state_), delivery);
    }
    owner_.pool_->Post(
        [owner = &owner_, state = state_, delivery] { Answer(owner, state, delivery); });
  }

  void Cancel(const absl::Status& why) override {
    const std::lock_guard lock(mutex_);
    is_cancelled_ = true;
    Stop(why.ok() ? absl::CancelledError("cancelled: the client went away") : why);
  }
  void Interrupt(const absl::Status& why) override {
    const std::lock_guard lock(mutex_);
    if (!is_cancelled_) Stop(why);
  }
  bool in_transaction() const override { return state_->in_transaction; }

 private:
  struct State {
    State(ShardRouter* router, std::unique_ptr<Shards> made)
        : shards(std::move(made)), session(router, shards.get()) {}

    const std::unique_ptr<Shards> shards;
    RouterSession session;
    std::atomic<bool> in_transaction{false}, has_settings{false};
  };

  // The backend may be gone when this returns.
  static void Answer(RouterBackends* owner, const std::shared_ptr<State>& state,
                     const std::shared_ptr<Delivery>& delivery) {
    RouterSession::Send send;
    if (!delivery->is_one_shot()) {
      send = [owner, &delivery](sql::Response part) {
        delivery->Send(std::move(part));
        return delivery->AwaitClient(owner->client_patience_);
      };
    }
    sql::Response response = state->session.Execute(delivery->request(), send);
    --owner->busy_;
    state->in_transaction = response.in_transaction;
    state->has_settings = response.has_state;
    if (delivery->is_one_shot() && response.in_transaction)
      RefuseOpenBatch(state->session, &response);
    delivery->Send(std::move(response));
  }

  static void RefuseOpenBatch(RouterSession& session, sql::Response* response) {
    session.Execute({.statements = {{.sql = "ROLLBACK"}}});
    response->in_transaction = response->is_rolled_back = false;
    if (response->error.has_value()) return;
    response->results.clear();
    response->error =
        sql::ErrorFromStatus(sql::TransactionRules::OpenBatchError(), /*is_retriable=*/false);
  }

  void Stop(const absl::Status& why) {
    state_->session.Interrupt(why);
    state_->shards->Interrupt(why);
    if (const auto delivery = delivery_.lock(); delivery != nullptr && !why.ok())
      delivery->Stop(why, /*ends_session=*/is_cancelled_);
  }

  RouterBackends& owner_;
  const bool may_wait_;  // on the thread that brings a request
  std::shared_ptr<State> state_;
  std::mutex mutex_;  // of what follows
  std::weak_ptr<Delivery> delivery_;
  bool is_cancelled_ = false;
};

RouterBackends::~RouterBackends() = default;

bool RouterBackends::IsNeededFor(const sql::Request& request) {
  return std::ranges::any_of(request.statements, IsForRouter);
}

std::shared_ptr<RouterBackend> RouterBackends::Open(const sql::SessionClient& client) {
  std::unique_ptr<Shards> shards = make_shards_(client);
  const std::lock_guard lock(mutex_);
  if (pool_ == nullptr) {
    router_ = std::make_unique<ShardRouter>();
    pool_ = std::make_unique<run::WorkerPool>("router", kRouterThreads);
  }
  // The threads of the channel also serve this node's own shard, so they could wait for themselves.
  const bool may_wait = client.protocol != sql::Protocol::kChannel;
  auto backend = std::make_shared<Backend>(this, std::move(shards), may_wait);
  open_.insert(backend.get());
  return backend;
}

void RouterBackends::CancelAll(const absl::Status& why) {
  const std::lock_guard lock(mutex_);
  for (Backend* const backend : open_) backend->Cancel(why);
}

void RouterBackends::Stop(const absl::Status& why) {
  CancelAll(why);
  std::unique_lock lock(mutex_);
  run::WorkerPool* const pool = pool_.get();
  lock.unlock();
  if (pool != nullptr) pool->Stop();
}

}  // namespace sextant::shard
