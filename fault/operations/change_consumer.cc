// See change_consumer.h.
#include "fault/operations/change_consumer.h"

#include <optional>
#include <utility>

#include "client/session.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "fault/load/load.h"
#include "fault/load/statements.h"
#include "fault/operations/staging_trial.h"

namespace sextant::fault {
namespace {

constexpr int64_t kCommitsOfAStream = 200;

}  // namespace

ChangeConsumer::ChangeConsumer(Deployment* deployment)
    : deployment_(*deployment), thread_("changes", [this] { Consume(); }) {}

void ChangeConsumer::Stop() {
  is_stopped_ = true;
  if (thread_.joinable()) thread_.join();
}

absl::Status ChangeConsumer::AddName() {
  if (deployment_.plan().has_shards() || is_named_.exchange(true)) return absl::OkStatus();
  const Words add = deployment_.On(deployment_.primary(), {"consumer", "add", kConsumerName});
  return deployment_.Await([&] { return deployment_.sextant().Run(add); });
}

// Only a binlog stream reports by itself. Without reports the whole log would be kept, and repairs
// and archives could rely on it. A report that fails only keeps more.
void ChangeConsumer::ReportPosition() {
  if (!is_named_ || !reports_ || run::Now() < report_at_) return;
  v1::ReportConsumerRequest report;
  report.set_name(kConsumerName);
  report.set_unconfirmed_lsn(position_);
  report.set_file_lsn(position_);
  report.set_sent_lsn(position_);
  const auto send = [&](const client::VolumeNode& node) {
    grpc::ClientContext context;
    context.set_deadline(reports_->ReadDeadline());
    v1::ReportConsumerResponse response;
    return client::TriedRead(node.stub->ReportConsumer(&context, report, &response), node);
  };
  reports_->Repeat(client::Preference::kWriter, send).IgnoreError();
  report_at_ = run::Now() + absl::Seconds(1);
}

// Without shards, a stream gives up early, so that outages test how a new one goes on. Shards move
// on while one of them is away, and keep two seconds of their log. Their stream therefore waits, is
// ended between outages, and may still lose its position.
void ChangeConsumer::Consume() {
  const bool has_shards = deployment_.plan().has_shards();
  while (!is_stopped_) {
    client::ChangeOptions options{.copy = position_ == 0,
                                  .patience = absl::Seconds(has_shards ? 20 : 2),
                                  .from_position = shard_position_};
    if (!options.copy && !has_shards) options.from.lsn = position_;
    if (has_shards) restart_at_ = commits_ + kCommitsOfAStream;
    reports_.emplace(deployment_.Endpoints(), client::VolumeOptions{.patience = options.patience});
    dropped_.clear();
    pending_.clear();
    const absl::Status ended = client::ChangeStream(deployment_.Endpoints(), options).Run(*this);
    if (absl::IsUnavailable(ended) || absl::IsCancelled(ended)) continue;
    if (!(absl::IsFailedPrecondition(ended) && may_lose_history_) &&
        !(absl::IsOutOfRange(ended) && has_shards)) {
      failure_ = ended;
      has_failed_ = true;
      return;
    }
    const std::lock_guard lock(mutex_);
    position_ = 0;
    shard_position_.clear();
    tables_.clear();
  }
}

absl::Status ChangeConsumer::OnSchema(changes::SchemaChange change) {
  if (!change.after) dropped_.push_back(change.before->name);
  return absl::OkStatus();
}

absl::Status ChangeConsumer::OnRow(changes::RowChange change) {
  pending_.push_back(std::move(change));
  return absl::OkStatus();
}

absl::Status ChangeConsumer::Apply(changes::RowChange change, uint64_t lsn) {
  const int64_t key = std::get<int64_t>((change.after ? change.after : change.before)->at(0));
  const auto held = tables_[change.table->name].extract(key);
  if (change.before != (held ? std::optional(held.mapped()) : std::nullopt)) {
    return absl::InternalError(Text("LSN ", lsn, " changes row ", key, " of ", change.table->name,
                                    " from a state that was not told"));
  }
  if (!change.after) return absl::OkStatus();
  if (change.table->name == "lists") {
    for (const int64_t value : ParseList(sql::ToText(change.after->at(1)))) {
      appended_at_.try_emplace(value, position_ == 0 ? Lsn() : Lsn(lsn));
    }
  }
  tables_[change.table->name][key] = *std::move(change.after);
  return absl::OkStatus();
}

absl::Status ChangeConsumer::OnCommit(uint64_t lsn, std::optional<absl::Time>) {
  if (lsn <= position_) return absl::InternalError(Text("LSN ", lsn, " is told out of order"));
  std::unique_lock lock(mutex_);
  for (const std::string& table : std::exchange(dropped_, {})) tables_.erase(table);
  for (changes::RowChange& change : std::exchange(pending_, {})) {
    RETURN_IF_ERROR(Apply(std::move(change), lsn));
  }
  int64_t total = 0;
  for (const auto& [id, account] : tables_["bank"]) total += std::get<int64_t>(account.at(1));
  if (total != kBankTotal) {
    return absl::InternalError(Text("after LSN ", lsn, ", the consumer's bank has ", total));
  }
  const auto& staged = tables_[kStagedTable];
  for (const auto& [id, row] : staged) {
    if (row.back() == staged.begin()->second.back()) continue;
    return absl::InternalError(Text("LSN ", lsn, " has only a part of a staged transaction"));
  }
  lock.unlock();
  ++(position_ == 0 ? copies_ : commits_);
  return OnPosition(lsn);
}

absl::Status ChangeConsumer::OnShardPosition(const std::string& position) {
  shard_position_ = position;
  return absl::OkStatus();
}

absl::Status ChangeConsumer::OnPosition(uint64_t lsn) {
  position_ = lsn;
  ReportPosition();
  return absl::OkStatus();
}

absl::Status ChangeConsumer::OnPause() {
  return is_stopped_ || commits_ >= restart_at_ ? absl::CancelledError("") : absl::OkStatus();
}

absl::Status ChangeConsumer::CheckHasAllRows() {
  if (has_failed_) return absl::OkStatus();
  const Words endpoints = deployment_.state(deployment_.primary()).ComputeAddresses();
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, client::Volume(endpoints).Facts());
  if (position_ < facts.vdl) {
    return absl::UnavailableError(Text("the consumer stays at LSN ", position_.load()));
  }
  const auto session = client::Client(endpoints).NewSession();
  for (const char* table : kLoadTables) {
    ASSIGN_OR_RETURN(const client::Reply reply, session->Execute(Text("SELECT * FROM ", table)));
    std::map<int64_t, sql::Row> rows;
    for (const sql::Row& row : reply.rows()) rows[std::get<int64_t>(row.at(0))] = row;
    const std::lock_guard lock(mutex_);
    if (rows != tables_[table])
      return absl::InternalError(Text("the consumer's ", table, " differ"));
  }
  return absl::OkStatus();
}

// With shards, a client's LSN is that of one shard. Each transaction must still be one commit.
absl::Status ChangeConsumer::CheckAppends(const std::vector<ListTransaction>& history) const {
  std::map<Lsn, const ListTransaction*> told_by;
  for (const ListTransaction& transaction : history) {
    std::optional<Lsn> expected;
    if (transaction.outcome != Outcome::kUnknown && !deployment_.plan().has_shards()) {
      expected = transaction.lsn;
    }
    for (const ListOp& op : transaction.ops) {
      const auto told = op.appended ? appended_at_.find(*op.appended) : appended_at_.end();
      if (told == appended_at_.end() || told->second == Lsn()) continue;
      const std::string what = Text("value ", told->first, " is told with LSN ", told->second);
      if (transaction.outcome == Outcome::kAborted || op.is_undone) {
        return absl::InternalError(what + ", and was rolled back");
      }
      if (told->second != expected.value_or(told->second)) {
        return absl::InternalError(Text(what, ", and its transaction has LSN ", *expected));
      }
      expected = told->second;
      const bool is_alone = told_by.emplace(*expected, &transaction).first->second == &transaction;
      if (!is_alone && deployment_.plan().has_shards()) {
        return absl::InternalError(what + ", and so is another transaction");
      }
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> ChangeConsumer::Check(const std::vector<ListTransaction>& history) {
  const absl::Status reached = deployment_.Await([this] { return CheckHasAllRows(); });
  Stop();
  RETURN_IF_ERROR(failure_);
  RETURN_IF_ERROR(reached);
  RETURN_IF_ERROR(CheckAppends(history));
  const Words remove = deployment_.On(deployment_.primary(), {"consumer", "remove", kConsumerName});
  if (is_named_) RETURN_IF_ERROR(deployment_.sextant().Run(remove));
  return Text("a consumer followed ", commits_, " commits; copies: ", copies_);
}

}  // namespace sextant::fault
