// The part of ClusterShards that keeps its sessions on the shards, and moves requests over them.
#include <algorithm>
#include <utility>

#include "client/shards/cluster_shards.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::client {
namespace {

// To find a shard's writer, if the request has no timeout. It covers a failover.
constexpr absl::Duration kDefaultPatience = absl::Seconds(10);
// Enough for the second page of a scan: giving up a page half read costs the connection.
constexpr size_t kRowsOfShardResponse = 2000;

}  // namespace

// Lets Interrupt stop the wait for rows.
class ClusterShards::Rows final : public shard::MoreRows {
 public:
  Rows(ClusterShards* shards, ShardLink* link)
      : shards_(*shards), link_(*link), rest_(link->TakeRest()) {}

  shard::Reply Next() override {
    shards_.Watch(link_);
    return shards_.EndWatch(link_, rest_->Next());
  }

 private:
  ClusterShards& shards_;
  ShardLink& link_;
  const std::unique_ptr<shard::MoreRows> rest_;
};

ClusterShards::ClusterShards(ShardDirectory* directory, sql::ClientIdentity client)
    : directory_(*directory) {
  client.key = directory_.NewClientKey();
  template_.on_behalf_of = std::move(client);
  template_.max_row_bytes = SIZE_MAX;
  template_.max_rows_per_response = kRowsOfShardResponse;
}

ClusterShards::~ClusterShards() {
  for (auto& [shard, session] : sessions_) Release(std::move(session));
}

void ClusterShards::Release(Session session) {
  if (session.link != nullptr && !session.has_settings)
    directory_.GiveBack(std::move(session.link));
}

void ClusterShards::BeginRequest(const sql::Request& request) {
  template_.timeout = request.timeout;
  template_.role = request.role;
  template_.manages_users = request.manages_users;
  template_.ends_sessions_of = request.ends_sessions_of;
  template_.max_execution_time = request.max_execution_time;
}

void ClusterShards::NoteClient(bool is_idle) {
  if (activity_ == nullptr) activity_ = std::make_shared<ClientActivity>();
  activity_->idle_since = is_idle ? run::Now() : Instant::Max();
}

void ClusterShards::NoteProgress() {
  if (activity_ != nullptr) ++activity_->progress;
}

// A database of one shard is the caller's own, which no list of databases needs to name.
void ClusterShards::UseMap(const shard::ShardMap& map) {
  volumes_.clear();
  for (const shard::ShardInfo& info : map.shards) volumes_.push_back(info.volume);
  if (volumes_.size() == 1) volumes_ = {VolumeId()};
}

void ClusterShards::UseSettings(std::vector<sql::Statement> settings) {
  SEXTANT_CHECK(order_.joined().empty()) << "new settings would end the transaction's sessions";
  settings_ = std::move(settings);
  std::erase_if(sessions_, [](const auto& entry) { return entry.second.has_settings; });
}

void ClusterShards::Interrupt(const absl::Status& why) {
  const std::lock_guard lock(mutex_);
  why_interrupted_ = why;
  if (why.ok() || is_ending_) return;
  for (ShardLink* const link : busy_) link->Cancel();
}

bool ClusterShards::IsInTransaction(shard::ShardNumber shard) const {
  const auto found = sessions_.find(shard);
  return found != sessions_.end() && found->second.link != nullptr &&
         found->second.link->in_transaction();
}

absl::StatusOr<ShardLink*> ClusterShards::Connect(shard::ShardNumber shard) {
  if (IsInTransaction(shard)) return sessions_[shard].link.get();
  if (shard.value() >= volumes_.size()) return absl::InternalError("the map has no such shard");
  Session& session = sessions_[shard];
  if (session.link != nullptr &&
      (session.link->is_broken() || session.link->volume() != volumes_[shard.value()])) {
    Release(std::exchange(session, {}));
  }
  if (session.link == nullptr) {
    ASSIGN_OR_RETURN(session.link, directory_.Take(volumes_[shard.value()]));
  }
  if (session.has_settings || settings_.empty()) return session.link.get();
  session.has_settings = true;
  Exchange exchange{shard, settings_};
  Start(*session.link, &exchange);
  const shard::Reply reply = EndWatch(*session.link, session.link->Receive());
  if (!reply.error.has_value()) return session.link.get();
  session = {};
  return absl::Status(reply.error->code, reply.error->message);
}

void ClusterShards::Start(ShardLink& link, Exchange* exchange) {
  sql::Request request = template_;
  request.statements = std::move(exchange->statements);
  request.is_atomic = exchange->is_atomic;
  const auto point = read_points_.find(exchange->shard);
  if (point != read_points_.end() && !link.in_transaction()) {
    request.as_of_lsn = request.min_lsn = point->second;
  }
  const absl::Duration patience =
      request.timeout > absl::ZeroDuration() ? request.timeout : kDefaultPatience;
  if (link.has_unread_rows()) Watch(link);
  link.Start(std::move(request), exchange->is_optional ? absl::ZeroDuration() : patience,
             exchange->version, /*takes_parts=*/exchange->more != nullptr);
  Watch(link);
}

void ClusterShards::Watch(ShardLink& link) {
  const std::lock_guard lock(mutex_);
  busy_.insert(&link);
  if (!why_interrupted_.ok() && !is_ending_) link.Cancel();
}

shard::Reply ClusterShards::EndWatch(ShardLink& link, shard::Reply reply) {
  const std::lock_guard lock(mutex_);
  busy_.erase(&link);
  std::optional<sql::Error>& error = reply.error;
  if (error.has_value() && error->code == absl::StatusCode::kCancelled && !why_interrupted_.ok()) {
    const bool is_unknown = error->outcome == sql::Outcome::kUnknown;
    error->code = why_interrupted_.code();
    error->is_retriable = absl::IsUnavailable(why_interrupted_) && !is_unknown;
    error->message =
        Text(View(why_interrupted_.message()),
             is_unknown ? "; the outcome of the commit is unknown; check the data before you retry"
                        : "");
  }
  return reply;
}

shard::Reply ClusterShards::Complete(ShardLink& link, const Exchange& exchange) {
  shard::Reply reply = EndWatch(link, link.Receive());
  // VACUUM leaves state too. Whoever got this link next would be told of its loss in a failover.
  if (reply.has_state) sessions_[exchange.shard].has_settings = true;
  if (reply.has_more) *exchange.more = std::make_unique<Rows>(this, &link);
  if (activity_ != nullptr && link.in_transaction())
    link.KeepAlive(activity_, directory_.keepers());
  const size_t own_statements = exchange.own_statements;
  if (reply.error.has_value()) {
    sql::Error& error = *reply.error;
    // The statement that failed may have begun a result.
    reply.results.resize(std::min(reply.results.size(), error.statement_index));
    error.statement_index -= std::min(error.statement_index, own_statements);
    if (link.is_broken() && error.code != absl::StatusCode::kCancelled) {
      error.message = Text("shard ", exchange.shard, ": ", error.message);
    }
  }
  const auto dropped = static_cast<ptrdiff_t>(std::min(own_statements, reply.results.size()));
  reply.results.erase(reply.results.begin(), reply.results.begin() + dropped);
  return reply;
}

std::vector<shard::Reply> ClusterShards::Send(std::vector<Exchange> exchanges) {
  std::vector<shard::Reply> replies(exchanges.size());
  std::vector<ShardLink*> links(exchanges.size());
  for (size_t i = 0; i < exchanges.size(); ++i) {
    Exchange& exchange = exchanges[i];
    if (exchange.statements.empty()) continue;
    const absl::StatusOr<ShardLink*> link = Connect(exchange.shard);
    if (link.ok()) {
      links[i] = *link;
      Start(**link, &exchange);
      continue;
    }
    replies[i] = {.error = sql::ErrorFromStatus(link.status(), /*is_retriable=*/false),
                  .is_transaction_lost = true};
    replies[i].error->message = Text("shard ", exchange.shard, ": ", replies[i].error->message);
  }
  for (size_t i = 0; i < exchanges.size(); ++i) {
    if (links[i] == nullptr) continue;
    replies[i] = Complete(*links[i], exchanges[i]);
  }
  return replies;
}

shard::Reply ClusterShards::RunLockCall(sql::Statement call) {
  if (lock_link_ == nullptr) {
    absl::StatusOr<std::unique_ptr<ShardLink>> link = directory_.Take(volumes_[0]);
    if (!link.ok()) return {.error = sql::ErrorFromStatus(link.status(), /*is_retriable=*/false)};
    lock_link_ = *std::move(link);
  }
  sql::Request request = template_;
  request.statements = {std::move(call)};
  lock_link_->Start(std::move(request), kDefaultPatience);
  shard::Reply reply = lock_link_->Receive();
  if (!reply.has_state) directory_.GiveBack(std::move(lock_link_));
  return reply;
}

bool ClusterShards::SendAhead(shard::Call call) {
  if (call.shard.value() >= volumes_.size()) return false;
  Session& session = sessions_[call.shard];
  if (session.link == nullptr) session.link = directory_.TakeIdle(volumes_[call.shard.value()]);
  const bool is_ready = session.link != nullptr && !session.link->is_broken() &&
                        session.link->volume() == volumes_[call.shard.value()] &&
                        (session.has_settings || settings_.empty());
  if (!is_ready) return false;
  ahead_ = {.shard = call.shard,
            .statements = std::move(call.statements),
            .version = call.version,
            .more = call.more};
  Start(*session.link, &ahead_);
  return true;
}

bool ClusterShards::AwaitAhead(absl::Duration patience) {
  return sessions_[ahead_.shard].link->Await(patience);
}

shard::Reply ClusterShards::ReceiveAhead() {
  return Complete(*sessions_[ahead_.shard].link, ahead_);
}

}  // namespace sextant::client
