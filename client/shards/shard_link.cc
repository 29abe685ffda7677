// See shard_link.h.
#include "client/shards/shard_link.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "client/errors.h"
#include "client/node_finder.h"
#include "client/shards/listed_directory.h"
#include "client/sql_calls.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "sql/request/outline.h"
#include "sql/request/release_a761f1c.h"
#include "sql/request/wire.h"
#include "sql/shard/step_statement.h"

namespace sextant::client {
namespace {

// Each is a session on its shard, and counts against --sql-max-sessions there.
constexpr size_t kMaxIdleLinks = 32;
constexpr absl::Duration kAskTimeout = absl::Seconds(1);

sql::Error ErrorOfBrokenLink(const absl::Status& why) {
  const ErrorInfo info = InfoOf(why);
  // The router repeats the settings that a session has lost.
  const bool has_lost_state = absl::IsAborted(why) && info.outcome == Outcome::kNotCommitted;
  return {.code = why.code(),
          .message = std::string(View(why.message())),
          .outcome = info.outcome,
          .is_retriable = info.is_retriable || has_lost_state,
          .statement_index = info.statement_index};
}

void DescribeShard(sql::Error* error) {
  error->writer.reset();
  error->is_nothing_done = error->ends_session = false;
  const bool is_gone = error->code == absl::StatusCode::kUnavailable ||
                       error->code == absl::StatusCode::kFailedPrecondition;
  if (!is_gone || error->sqlite_code != 0) return;
  error->code = absl::StatusCode::kDeadlineExceeded;
  error->is_retriable = error->outcome == Outcome::kNotCommitted;
}

void AddResults(std::vector<sql::StatementResult> part, std::vector<sql::StatementResult>* all) {
  for (sql::StatementResult& result : part) {
    if (result.is_continuation && !all->empty()) {
      std::vector<sql::Row>& rows = all->back().rows;
      std::ranges::move(result.rows, std::back_inserter(rows));
      result.rows = std::move(rows);
      if (!all->back().columns.empty()) result.columns = std::move(all->back().columns);
      all->pop_back();
    }
    result.is_continuation = false;
    all->push_back(std::move(result));
  }
}

}  // namespace

// Gives each request its own time to find a writer.
class ShardLink::TimedFinder final : public NodeFinder {
 public:
  TimedFinder(std::shared_ptr<NodeFinder> finder, std::function<void()> before_connect)
      : finder_(std::move(finder)), before_connect_(std::move(before_connect)) {}

  void SetDeadline(Instant deadline) { deadline_ = deadline; }

  Transport& transport() override { return finder_->transport(); }
  absl::StatusOr<std::string> Find(Preference preference, Instant deadline,
                                   const std::function<bool()>& is_cancelled) override {
    if (run::Now() >= deadline_) return absl::UnavailableError("its writer cannot be reached");
    if (before_connect_ != nullptr) before_connect_();
    return finder_->Find(preference, std::min(deadline, deadline_), is_cancelled);
  }
  void Suspect(const std::string& address) override { finder_->Suspect(address); }
  void Hint(const std::string& node, const std::string& address) override {
    finder_->Hint(node, address);
  }

 private:
  const std::shared_ptr<NodeFinder> finder_;
  const std::function<void()> before_connect_;
  Instant deadline_;
};

ShardLink::ShardLink(VolumeId volume, std::shared_ptr<NodeFinder> finder,
                     std::function<void()> before_connect)
    : volume_(volume),
      finder_(std::make_shared<TimedFinder>(std::move(finder), std::move(before_connect))),
      calls_(std::make_unique<SqlCalls>(
          finder_, SessionOptions(), run::Random64(),
          SqlCalls::OldForms{sql::a761f1c::WriteRequest, sql::a761f1c::ReadResponse})) {}

ShardLink::~ShardLink() = default;

void ShardLink::Start(sql::Request request, absl::Duration patience, int64_t version) {
  finder_->SetDeadline(run::Now() + patience);
  request.shard = {volume_, version};
  kinds_ = sql::OutlineAll(&request);
  calls_->Start(sql::ToProto(std::move(request)), kinds_);
}

bool ShardLink::Await(absl::Duration patience) {
  v1::SqlResponse message;
  if (!calls_->ReceiveNow(patience, &message)) return false;
  early_reply_ = {.results = sql::FromProto(&message).results};
  return true;
}

shard::Reply ShardLink::Receive() {
  const bool was_idle = std::exchange(was_idle_, false);
  if (early_reply_.has_value()) return *std::exchange(early_reply_, std::nullopt);
  shard::Reply reply = ReceiveOnce();
  const bool is_login_stale = was_idle && reply.error.has_value() &&
                              reply.error->code == absl::StatusCode::kUnauthenticated &&
                              reply.error->outcome == Outcome::kNotCommitted;
  if (!is_login_stale) return reply;
  is_broken_ = false;
  calls_->Start(calls_->request(), kinds_);
  return ReceiveOnce();
}

shard::Reply ShardLink::ReceiveOnce() {
  shard::Reply reply;
  v1::SqlResponse message;
  for (bool is_last = false; !is_last;) {
    if (const absl::Status received = calls_->Receive(&message); !received.ok()) {
      reply.error = ErrorOfBrokenLink(received);
      reply.is_transaction_lost = is_broken_ = true;
      break;
    }
    sql::Response response = sql::FromProto(&message);
    AddResults(std::move(response.results), &reply.results);
    reply.error = std::move(response.error);
    reply.is_transaction_lost = !response.in_transaction || response.is_rolled_back;
    reply.has_state = response.has_state;
    is_last = response.is_last;
  }
  reply.is_transaction_lost &= reply.error.has_value();
  if (reply.error.has_value()) DescribeShard(&*reply.error);
  return reply;
}

void ShardLink::Cancel() { calls_->Cancel(); }
bool ShardLink::in_transaction() const { return calls_->in_transaction(); }

ShardDirectory::MakeFinder ShardDirectory::OverNetwork(FindNodes find_nodes) {
  return [find = std::move(find_nodes)](
             VolumeId volume) -> absl::StatusOr<std::shared_ptr<NodeFinder>> {
    ASSIGN_OR_RETURN(std::vector<std::string> nodes, find(volume));
    return std::make_shared<ListedDirectory>(std::move(nodes),
                                             [find, volume] { return find(volume); });
  };
}

std::unique_ptr<ShardLink> ShardDirectory::TakeIdle(VolumeId volume) {
  const std::lock_guard lock(mutex_);
  std::vector<std::unique_ptr<ShardLink>>& idle = volumes_[volume].idle;
  if (idle.empty()) return nullptr;
  std::unique_ptr<ShardLink> link = std::move(idle.back());
  idle.pop_back();
  return link;
}

absl::StatusOr<std::unique_ptr<ShardLink>> ShardDirectory::Take(VolumeId volume) {
  if (std::unique_ptr<ShardLink> link = TakeIdle(volume)) return link;
  std::unique_lock lock(mutex_);
  Known& known = volumes_[volume];
  if (known.finder == nullptr) {
    lock.unlock();
    ASSIGN_OR_RETURN(std::shared_ptr<NodeFinder> finder, make_finder_(volume));
    lock.lock();
    if (known.finder == nullptr) known.finder = std::move(finder);
  }
  return std::make_unique<ShardLink>(volume, known.finder, before_connect_);
}

void ShardDirectory::GiveBack(std::unique_ptr<ShardLink> link) {
  if (link->is_broken() || link->in_transaction()) return;
  link->NoteIdle();
  const std::lock_guard lock(mutex_);
  std::vector<std::unique_ptr<ShardLink>>& idle = volumes_[link->volume()].idle;
  if (idle.size() < kMaxIdleLinks) idle.push_back(std::move(link));
}

absl::StatusOr<shard::Decisions> ShardDirectory::AskHome(VolumeId volume) {
  ASSIGN_OR_RETURN(std::unique_ptr<ShardLink> link, Take(volume));
  link->Start(
      {.statements = {shard::ToStatement({{.kind = shard::Step::kAsk}})}, .timeout = kAskTimeout},
      kAskTimeout);
  const shard::Reply reply = link->Receive();
  GiveBack(std::move(link));
  if (reply.error.has_value()) return absl::Status(reply.error->code, reply.error->message);
  const std::optional<shard::Answer> answer =
      reply.results.empty() ? std::nullopt : shard::ParseAnswer(reply.results[0].rows);
  if (!answer.has_value()) return absl::InternalError("the home's answer is malformed");
  return answer->decisions;
}

}  // namespace sextant::client
