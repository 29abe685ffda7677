// See shard_load.h.
#include "cli/fault/shards/shard_load.h"

#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "cli/fault/load/clock.h"
#include "cli/fault/load/statements.h"
#include "client/session.h"
#include "common/base/prng.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::fault {
namespace {

// Clients work on a window of lists, which moves on so that lists stay short.
constexpr int64_t kWindowOfLists = 12, kAppendsPerList = 20;
constexpr char kSumOfBalances[] = "SELECT sum(balance) FROM bank";
constexpr char kListsBetween[] = "SELECT key, value FROM lists WHERE key BETWEEN ? AND ?";
constexpr const char* kBeginnings[] = {"BEGIN", "BEGIN", "BEGIN CONCURRENT", "BEGIN DEFERRED"};

std::vector<int64_t> ListIn(const client::Value& value) {
  const auto* const text = std::get_if<std::string>(&value);
  return text != nullptr ? ParseList(*text) : std::vector<int64_t>();
}

}  // namespace

class ShardLoad::Client {
 public:
  Client(ShardLoad* load, int number)
      : load_(*load), number_(number), prng_(load->seed_ * 1000 + static_cast<uint64_t>(number)) {
    // A reader routes as well as a writer does.
    const size_t shards = load_.routers_.size();
    const auto index = static_cast<size_t>(number);
    client::Client nodes(load_.routers_[index % shards]);
    session_ = nodes.NewSession(
        {.preference = index % 2 == 0 ? client::Preference::kWriter : client::Preference::kReader});
  }

  void Step() {
    const uint64_t kind = prng_.Below(10);
    const int64_t first = load_.next_value_ / kAppendsPerList;
    if (kind < 3) return Transfer();
    if (kind < 7) return ChangeLists(first);
    if (kind < 8) return ReadTotal().IgnoreError();
    if (kind < 9) return ReadLists(first, first + kWindowOfLists - 1).IgnoreError();
    const int64_t key = first + Draw(kWindowOfLists);
    Record([&](ListTransaction* transaction) { return ReadList(key, transaction); }, nullptr)
        .IgnoreError();
  }

  absl::Status ReadTotal() {
    const Nanos invoked = MonotonicNow();
    ASSIGN_OR_RETURN(const client::Value total, session_->QueryOne(kSumOfBalances));
    const auto* const sum = std::get_if<int64_t>(&total);
    const std::lock_guard lock(load_.mutex_);
    load_.record_.totals.push_back(
        {invoked, MonotonicNow(), session_->address(), sum != nullptr ? *sum : -1});
    return absl::OkStatus();
  }

  absl::Status ReadLists(int64_t first, int64_t last) {
    const auto read = [&](ListTransaction* transaction) -> absl::Status {
      ASSIGN_OR_RETURN(const client::Reply reply, session_->Execute(kListsBetween, {first, last}));
      std::map<int64_t, std::vector<int64_t>> lists;
      for (const client::Row& row : reply.rows()) lists[std::get<int64_t>(row[0])] = ListIn(row[1]);
      for (int64_t key = first; key <= last; ++key) {
        transaction->ops.push_back(ListOp::Read(key, lists[key]));
      }
      return absl::OkStatus();
    };
    return Record(read, nullptr);
  }

 private:
  using Body = std::function<absl::Status(ListTransaction*)>;

  int64_t Draw(int64_t bound) {
    return static_cast<int64_t>(prng_.Below(static_cast<uint64_t>(bound)));
  }
  const char* DrawBeginning() { return kBeginnings[prng_.Below(std::size(kBeginnings))]; }

  absl::Status ReadList(int64_t key, ListTransaction* transaction) {
    ASSIGN_OR_RETURN(const client::Reply reply,
                     session_->Execute("SELECT value FROM lists WHERE key = ?", {key}));
    const std::vector<client::Row>& rows = reply.rows();
    transaction->ops.push_back(
        ListOp::Read(key, ListIn(rows.empty() ? client::Value() : rows[0][0])));
    return absl::OkStatus();
  }

  absl::Status Append(int64_t key, ListTransaction* transaction) {
    const int64_t value = load_.next_value_++;
    transaction->ops.push_back(ListOp::Append(key, value));
    return session_
        ->Execute(
            "INSERT INTO lists VALUES (?1, ?2) ON CONFLICT(key) DO UPDATE SET value = value || ?2",
            {key, Text(value, ",")})
        .status();
  }

  void ChangeLists(int64_t first) {
    const auto change = [&](ListTransaction* transaction) -> absl::Status {
      for (int64_t reads = Draw(3); reads > 0; --reads) {
        RETURN_IF_ERROR(ReadList(first + Draw(kWindowOfLists), transaction));
      }
      for (int64_t appends = 1 + Draw(2); appends > 0; --appends) {
        RETURN_IF_ERROR(Append(first + Draw(kWindowOfLists), transaction));
      }
      return absl::OkStatus();
    };
    Record(change, DrawBeginning()).IgnoreError();
  }

  void Transfer() {
    const auto transfer = [&](ListTransaction*) -> absl::Status {
      const int64_t amount = 1 + Draw(100);
      for (const int64_t change : {-amount, amount}) {
        RETURN_IF_ERROR(session_
                            ->Execute("UPDATE bank SET balance = balance + ? WHERE id = ?",
                                      {change, Draw(kAccounts)})
                            .status());
      }
      return absl::OkStatus();
    };
    if (Record(transfer, DrawBeginning()).ok()) ++load_.commits_;
  }

  // Runs `body` in a transaction that `beginning` opens; null: it is one read.
  absl::Status Record(const Body& body, const char* beginning) {
    ListTransaction transaction{
        .session = number_, .invoked = MonotonicNow(), .outcome = Outcome::kAborted};
    const bool writes = beginning != nullptr;
    absl::Status status = writes ? session_->Execute(beginning).status() : absl::OkStatus();
    if (status.ok()) status = body(&transaction);
    if (status.ok() && writes) {
      status = session_->Execute("COMMIT").status();
      if (client::IsOutcomeUnknown(status)) transaction.outcome = Outcome::kUnknown;
    }
    if (status.ok()) transaction.outcome = Outcome::kCommitted;
    const Nanos now = MonotonicNow();
    if (transaction.outcome != Outcome::kUnknown) transaction.completed = now;
    transaction.node = session_->address();
    if (session_->in_transaction()) session_->Execute("ROLLBACK").status().IgnoreError();
    const std::lock_guard lock(load_.mutex_);
    load_.record_.samples.push_back({now, now - transaction.invoked, writes, transaction.outcome});
    if (!transaction.ops.empty()) load_.record_.lists.push_back(std::move(transaction));
    return status;
  }

  ShardLoad& load_;
  const int number_;
  Prng prng_;
  std::unique_ptr<client::Session> session_;
};

absl::Status ShardLoad::MakeTables() {
  std::string accounts;
  for (int64_t id = 0; id < kAccounts; ++id) {
    accounts += Text(id == 0 ? "" : ", ", "(", id, ", ", kOpeningBalance, ")");
  }
  const auto session = client::Client(routers_.front()).NewSession();
  for (const std::string& sql :
       std::vector<std::string>{"CREATE TABLE lists(key INTEGER PRIMARY KEY, value TEXT NOT NULL)",
                                "CREATE TABLE bank(id INTEGER PRIMARY KEY, balance INT NOT NULL)",
                                "PRAGMA shard_key('lists.key')", "PRAGMA shard_key('bank.id')",
                                "INSERT INTO bank VALUES " + accounts}) {
    RETURN_IF_ERROR(session->Execute(sql).status());
  }
  return absl::OkStatus();
}

void ShardLoad::Start(int clients) {
  for (int number = 1; number <= clients; ++number) {
    threads_.emplace_back([this, number] {
      for (Client client(this, number); !is_stopping_;) client.Step();
    });
  }
}

void ShardLoad::Stop() {
  is_stopping_ = true;
  for (run::Thread& thread : threads_) thread.join();
  threads_.clear();
}

absl::Status ShardLoad::ReadAll() {
  Client client(this, 0);
  RETURN_IF_ERROR(client.ReadLists(0, next_value_ / kAppendsPerList + kWindowOfLists));
  return client.ReadTotal();
}

}  // namespace sextant::fault
