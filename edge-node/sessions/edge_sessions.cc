// See edge_sessions.h.
#include "edge-node/sessions/edge_sessions.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "client/node_finder.h"
#include "client/sql_calls.h"
#include "common/base/host_port.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/sql/statement_kind.h"
#include "common/sql/types.h"
#include "common/sql/wire.h"
#include "edge-node/sessions/sql_messages.h"

namespace sextant::edge {
namespace {

// How long a door's thread waits for an answer, which keeps its other clients waiting, and what it
// sends by itself.
constexpr absl::Duration kQuick = absl::Microseconds(500);
constexpr size_t kSmall = 16 << 10;
constexpr absl::Duration kTokensKept = absl::Minutes(10);

// Answers a session's question where to go, by the regions.
class Guide final : public client::NodeFinder, private client::Transport {
 public:
  Guide(Regions* regions, std::string user) : regions_(*regions), user_(std::move(user)) {}

  // Of the next request.
  void Expect(uint64_t token, bool is_unwritten) {
    token_ = token;
    is_unwritten_ = is_unwritten;
  }

  // --- NodeFinder
  client::Transport& transport() override { return *this; }
  absl::StatusOr<std::string> Find(client::Preference preference, Instant deadline,
                                   const std::function<bool()>& is_cancelled) override {
    const bool needs_writer = preference == client::Preference::kWriter;
    auto opened = regions_.Open({.user = user_, .needs_writer = needs_writer, .token = token_},
                                is_unwritten_, deadline, is_cancelled);
    if (!opened.ok()) return opened.status();
    opened_ = *std::move(opened);
    return opened_->address();
  }
  std::unique_ptr<client::SqlStream> TakeNow(client::Preference preference) override {
    if (preference == client::Preference::kWriter) return nullptr;  // a commit takes its time
    return regions_.OpenNow({.user = user_, .token = token_}, is_unwritten_);
  }
  void Suspect(const std::string& address) override { regions_.Suspect(address); }
  void Hint(const std::string&, const std::string&) override {}  // regions are asked all the time
  bool IsOutdated(const std::string& address) override { return regions_.IsOutdated(address); }

 private:
  // --- Transport
  absl::StatusOr<std::unique_ptr<client::SqlStream>> Open(const std::string&,
                                                          absl::Duration) override {
    return std::move(opened_);
  }
  void Ask(const std::vector<std::string>&,
           const std::function<bool(const client::NodeReport&)>&) override {}

  Regions& regions_;
  const std::string user_;
  uint64_t token_ = 0;
  bool is_unwritten_ = false;
  std::unique_ptr<client::SqlStream> opened_;  // what Find has found
};

// A request that is under way.
struct Call {
  uint64_t id = 0;
  std::shared_ptr<sql::ResponseSink> sink;
  std::function<void()> finished;
  bool is_unwanted = false;  // the rest of its answer is
};

class EdgeSession final : public frontend::SqlSession,
                          public std::enable_shared_from_this<EdgeSession>,
                          private server::OpenCall {
 public:
  // `client`: whose tokens it shares; empty: it has its own alone.
  EdgeSession(EdgeSessions::Shared* shared, std::string client, auth::Login login)
      : shared_(*shared),
        client_(std::move(client)),
        role_(login.role),
        guide_(std::make_shared<Guide>(&shared->regions, login.user)) {
    const absl::Duration patience = shared->options.patience;
    const client::SessionOptions options{
        .preference = client::Preference::kReader,
        .connect_patience = patience,
        .patience = patience,
        .token = client_.empty() ? 0 : shared->tokens.Find(client_)};
    calls_ = std::make_unique<client::SqlCalls>(guide_, options, ++shared->last_seed);
    shared_.open.Add(this, std::move(login));
  }
  ~EdgeSession() override { shared_.open.Remove(this); }

  void Execute(sql::Request request, std::shared_ptr<sql::ResponseSink> sink,
               std::function<void()> finished) override {
    const auto self = shared_from_this();
    const auto call =
        std::make_shared<Call>(Call{request.id, std::move(sink), std::move(finished)});
    if (const absl::Status ended = BecomeBusy(); !ended.ok()) {
      return Send(BrokenOff(call->id, ended, /*in_transaction=*/false), call);
    }
    const bool asks_writes = std::any_of(
        request.statements.begin(), request.statements.end(),
        [](const sql::Statement& statement) { return sql::AsksOwnWrites(statement.sql); });
    guide_->Expect(std::max(calls_->token(), request.min_lsn.value()), asks_writes);
    request.role = role_;
    // The closure must be copyable, and moves what it can when it runs.
    const auto message = std::make_shared<v1::SqlRequest>(sql::ToProto(std::move(request)));
    if (message->ByteSizeLong() <= kSmall && shared_.luck.IsLikely()) {
      Start(std::move(*message));
      if (AnswerNow(call)) return;
      return shared_.pool.Post([self, call] { self->GoOn(call); });
    }
    shared_.pool.Post([self, call, message] {
      self->Start(std::move(*message));
      self->GoOn(call);
    });
  }

  void Cancel() override {
    std::lock_guard lock(mutex_);
    is_cancelled_ = true;
    if (calls_ != nullptr) calls_->Cancel();
  }

  absl::Status why_ended() const override {
    std::lock_guard lock(mutex_);
    return why_ended_;
  }

 private:
  // --- OpenCall: once the request under way is answered
  void End(const absl::Status& why) override {
    std::unique_ptr<client::SqlCalls> over;  // without the lock
    std::lock_guard lock(mutex_);
    why_ended_ = why;
    if (!is_busy_) over = std::move(calls_);
  }
  void Revoke(const absl::Status& why) override {
    Cancel();
    End(why);
  }

  absl::Status BecomeBusy() {
    std::lock_guard lock(mutex_);
    if (!why_ended_.ok()) return why_ended_;
    is_busy_ = true;
    ++shared_.busy;
    return absl::OkStatus();
  }

  void Start(v1::SqlRequest request) {
    calls_->Start(std::move(request));
    if (is_cancelled_) calls_->Cancel();  // what came before Start is forgotten
  }

  // On the door's thread: a near region's answer to a quick read is here before another thread
  // would be awake.
  bool AnswerNow(const std::shared_ptr<Call>& call) {
    v1::SqlResponse message;
    const Instant begin = run::Now();
    const bool is_here = calls_->ReceiveNow(kQuick, &message);
    if (is_here || run::Now() - begin >= kQuick) shared_.luck.Note(is_here);
    if (is_here) Answer(Relayed(&message), call);
    return is_here;
  }

  // Hands on what has come, until a client lets it wait.
  void GoOn(const std::shared_ptr<Call>& call) {
    v1::SqlResponse message;
    for (;;) {
      const absl::Status received = calls_->Receive(&message);
      sql::Response response = received.ok()
                                   ? Relayed(&message)
                                   : BrokenOff(call->id, received, calls_->in_transaction());
      if (response.is_last) return Answer(std::move(response), call);
      if (call->is_unwanted) continue;
      response.id = call->id;
      // Whoever comes second goes on: this thread, or who says that it was sent.
      const auto has_come = std::make_shared<std::atomic<bool>>(false);
      call->sink->Send(std::move(response),
                       [self = shared_from_this(), call, has_come](bool is_wanted) {
                         call->is_unwanted = !is_wanted;
                         if (!has_come->exchange(true)) return;
                         self->shared_.pool.Post([self, call] { self->GoOn(call); });
                       });
      if (!has_come->exchange(true)) return;
    }
  }

  // The last there is.
  void Answer(sql::Response response, const std::shared_ptr<Call>& call) {
    calls_->LetGo(shared_.options.asks_no_writes);
    if (!client_.empty()) shared_.tokens.Note(client_, calls_->token());
    std::unique_ptr<client::SqlCalls> over;
    {
      std::lock_guard lock(mutex_);
      is_busy_ = false;
      if (!why_ended_.ok()) over = std::move(calls_);
    }
    over = nullptr;
    response.id = call->id;
    Send(std::move(response), call);
    --shared_.busy;
  }

  static void Send(sql::Response response, const std::shared_ptr<Call>& call) {
    if (call->is_unwanted) return call->finished();
    call->sink->Send(std::move(response), [call](bool) { call->finished(); });
  }

  EdgeSessions::Shared& shared_;
  const std::string client_;
  const auth::Role role_;
  const std::shared_ptr<Guide> guide_;
  std::atomic<bool> is_cancelled_{false};

  mutable std::mutex mutex_;  // of what follows
  // Used without the lock by the request under way.
  std::unique_ptr<client::SqlCalls> calls_;  // null: the session is over
  bool is_busy_ = false;
  absl::Status why_ended_;
};

}  // namespace

uint64_t TokenBook::Find(const std::string& client) {
  std::lock_guard lock(mutex_);
  const auto found = entries_.find(client);
  return found == entries_.end() ? 0 : found->second.token;
}

void TokenBook::Note(const std::string& client, uint64_t token) {
  std::lock_guard lock(mutex_);
  Entry& entry = entries_[client];
  entry = {std::max(entry.token, token), run::Now()};
}

void TokenBook::EndOld(Instant now) {
  std::lock_guard lock(mutex_);
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    entry = now - entry->second.noted_at >= kTokensKept ? entries_.erase(entry) : std::next(entry);
  }
}

EdgeSessions::EdgeSessions(Regions* regions, sql::WorkerPool* pool,
                           const auth::Authenticator* authenticator,
                           const EdgeSessionsOptions& options)
    : shared_{*regions, *pool, options} {
  shared_.open.SetAuthenticator(authenticator);
}

absl::StatusOr<std::shared_ptr<frontend::SqlSession>> EdgeSessions::Open(std::string client,
                                                                         auth::Login login) {
  // Of one machine: its connections come and go.
  client = shared_.options.shares_tokens ? Text(login.user, "@", HostOf(client)) : "";
  return std::make_shared<EdgeSession>(&shared_, std::move(client), std::move(login));
}

absl::Status EdgeSessions::CheckServing() {
  const Decision decision = shared_.regions.WithRouter(
      [](const Router& router) { return router.Choose({.is_for_edge = true}, run::Now()); });
  return decision.kind == Decision::kGo ? absl::OkStatus() : decision.why;
}

void EdgeSessions::EndAll(const absl::Status& why, absl::Duration patience) {
  shared_.open.EndAll(why);
  const Instant limit = run::Now() + patience;
  while (shared_.busy > 0 && run::Now() < limit) run::Pause(absl::Milliseconds(10));
  shared_.open.CancelAll();
}

}  // namespace sextant::edge
