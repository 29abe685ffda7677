// See change_consumer.h.
#include "cli/fault/operations/change_consumer.h"

#include <utility>

#include "cli/fault/load/statements.h"
#include "client/session.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::fault {

ChangeConsumer::ChangeConsumer(const Deployment& deployment)
    : deployment_(deployment), thread_("changes", [this] { Consume(); }) {}

void ChangeConsumer::Stop() {
  is_stopped_ = true;
  if (thread_.joinable()) thread_.join();
}

void ChangeConsumer::Consume() {
  while (!is_stopped_) {
    // It gives up early, so that outages test how a new stream goes on.
    client::ChangeOptions options{.copy = position_ == 0, .patience = absl::Seconds(2)};
    if (!options.copy) options.from.lsn = position_;
    dropped_.clear();
    pending_.clear();
    const absl::Status ended = client::ChangeStream(deployment_.Endpoints(), options).Run(*this);
    if (absl::IsUnavailable(ended) || absl::IsCancelled(ended)) continue;
    if (!absl::IsFailedPrecondition(ended) || !may_lose_history_) {
      failure_ = ended;
      has_failed_ = true;
      return;
    }
    position_ = 0;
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

absl::Status ChangeConsumer::OnCommit(uint64_t lsn, std::optional<absl::Time>) {
  const bool is_copy = position_ == 0;
  if (lsn <= position_) return absl::InternalError(Text("LSN ", lsn, " is told out of order"));
  for (const std::string& table : std::exchange(dropped_, {})) tables_.erase(table);
  for (changes::RowChange& change : std::exchange(pending_, {})) {
    const int64_t key = std::get<int64_t>((change.after ? change.after : change.before)->at(0));
    const auto held = tables_[change.table->name].extract(key);
    if (change.before != (held ? std::optional(held.mapped()) : std::nullopt)) {
      return absl::InternalError(Text("LSN ", lsn, " changes row ", key, " of ", change.table->name,
                                      " from a state that was not told"));
    }
    if (!change.after) continue;
    if (change.table->name == "lists") {
      for (const int64_t value : ParseList(sql::ToText(change.after->at(1)))) {
        appended_at_.try_emplace(value, is_copy ? Lsn() : Lsn(lsn));
      }
    }
    tables_[change.table->name][key] = *std::move(change.after);
  }
  ++(is_copy ? copies_ : commits_);
  return OnPosition(lsn);
}

absl::Status ChangeConsumer::OnPosition(uint64_t lsn) {
  position_ = lsn;
  return absl::OkStatus();
}

absl::Status ChangeConsumer::OnPause() {
  return is_stopped_ ? absl::CancelledError("") : absl::OkStatus();
}

absl::StatusOr<std::string> ChangeConsumer::Check(const std::vector<ListTransaction>& history) {
  const Words endpoints = deployment_.state(deployment_.primary()).ComputeAddresses();
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, client::Volume(endpoints).Facts());
  const absl::Status reached = deployment_.Await([&] {
    return position_ >= facts.vdl || has_failed_
               ? absl::OkStatus()
               : absl::UnavailableError(Text("the consumer stays at LSN ", position_.load()));
  });
  Stop();
  RETURN_IF_ERROR(failure_);
  RETURN_IF_ERROR(reached);
  client::Client cluster(endpoints);
  const auto session = cluster.NewSession();
  for (const char* table : {"lists", "registers", "payloads", "bank"}) {
    ASSIGN_OR_RETURN(const client::Reply reply, session->Execute(Text("SELECT * FROM ", table)));
    std::map<int64_t, sql::Row> rows;
    for (const sql::Row& row : reply.rows()) rows[std::get<int64_t>(row.at(0))] = row;
    if (rows != tables_[table])
      return absl::InternalError(Text("the consumer's ", table, " differ"));
  }
  for (const ListTransaction& transaction : history) {
    for (const ListOp& op : transaction.ops) {
      const auto told = op.appended ? appended_at_.find(*op.appended) : appended_at_.end();
      if (told == appended_at_.end() || told->second == Lsn()) continue;
      if (transaction.outcome == Outcome::kUnknown || told->second == transaction.lsn) continue;
      return absl::InternalError(Text("value ", told->first, " is told with LSN ", told->second,
                                      ", and its client got LSN ", transaction.lsn));
    }
  }
  return Text("a consumer followed ", commits_, " commits; copies: ", copies_);
}

}  // namespace sextant::fault
