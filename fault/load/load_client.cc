// See load_client.h.
#include "fault/load/load_client.h"

#include <charconv>
#include <iterator>

#include "fault/load/clock.h"

namespace sextant::fault {
namespace {

int64_t NumberIn(const std::string& text, int64_t otherwise) {
  int64_t value = otherwise;
  std::from_chars(text.data(), text.data() + text.size(), value);
  return value;
}

// The one value of a statement that yields at most one row.
std::string OnlyValue(const SqlAnswer& answer, size_t statement) {
  if (statement >= answer.results.size() || answer.results[statement].empty()) return "";
  return answer.results[statement][0].at(0);
}

// Of key and value; without a row it is unwritten.
int64_t RegisterIn(const SqlAnswer& answer) {
  const auto& rows = answer.results.at(0);
  return rows.empty() ? kUnwritten : NumberIn(rows[0].at(1), kTorn);
}

}  // namespace

LoadClient::LoadClient(Load* load, Duty duty, uint64_t seed, const LoadDoor* door)
    : load_(load),
      duty_(duty),
      prng_(seed),
      caller_(door != nullptr                ? door->writers
              : duty == Duty::kReadsReplicas ? load->options_.readers
                                             : load->options_.writers,
              load->options_.timeout, duty != Duty::kReadsReplicas && load->options_.writers_move,
              door != nullptr ? door->open : load->options_.open),
      session_(load->next_session_++) {
  if (duty == Duty::kAll && door == nullptr && !load->options_.readers.empty()) {
    aside_.emplace(load->options_.readers, load->options_.timeout, /*must_write=*/false,
                   load->options_.open);
    aside_->Follow(load->options_.find_nodes);
  }
  if (door == nullptr) caller_.Follow(load->options_.find_nodes);
}

void LoadClient::Start() {
  thread_ = run::Thread("load-client", [this] { Run(); });
}

void LoadClient::Run() {
  while (!load_->stop_.load()) {
    if (const int histories = load_->histories_.load(); histories != histories_) {
      histories_ = histories;  // what it saw may be gone
      session_ = load_->next_session_++;
      seen_lsn_ = 0;
    }
    if (caller_.Connect(prng_.Below(16))) {
      RunOne();
      if (load_->options_.rest > absl::ZeroDuration()) run::Pause(load_->options_.rest);
    } else {
      BackOff();
    }
  }
  caller_.Disconnect();
  if (aside_.has_value()) aside_->Disconnect();
  has_ended_.store(true);
}

void LoadClient::RunOne() {
  const bool may_write = duty_ == Duty::kAll;
  switch (prng_.Below(10)) {
    case 0:
    case 1:
      // A reader may be behind: its registers are not linearizable, and nobody says they are.
      if (duty_ == Duty::kReadsReplicas) return RunTotal();
      return RunRegister(may_write);
    case 2:
      return RunTotal();
    case 3:
      if (may_write) return RunTransfer();
      [[fallthrough]];
    default:
      return RunLists(may_write);
  }
}

void LoadClient::BackOff() { run::Pause(absl::Milliseconds(prng_.Between(2, 20))); }

void LoadClient::Note(const SqlCaller& caller, const SqlAnswer& answer, Nanos invoked,
                      bool is_commit) {
  const Nanos now = MonotonicNow();
  // What found nothing to change is no commit, and waits for nobody.
  const bool has_changed = is_commit && (!answer.ok() || answer.changes > 0);
  load_->Add({now, now - invoked, has_changed, answer.outcome});
  if (answer.ok()) {
    if (!has_changed && AsksWriter(caller)) ++load_->writer_reads_;
    seen_lsn_ = std::max(seen_lsn_, answer.lsn);
    return;
  }
  // Whose outcome is unknown may still take effect, so it is no part of what follows in a session.
  if (answer.outcome == Outcome::kUnknown) session_ = load_->next_session_++;
  BackOff();
}

SqlCaller& LoadClient::Choose(bool writes) {
  if (writes || !aside_.has_value() || !prng_.OneIn(2)) return caller_;
  return aside_->Connect(prng_.Below(16)) ? *aside_ : caller_;
}

bool LoadClient::AsksWriter(const SqlCaller& caller) const {
  return duty_ != Duty::kReadsReplicas && &caller == &caller_;
}

SqlAnswer LoadClient::Interactive(SqlCaller* caller, const Statements& statements, bool writes) {
  // Whatever fails before COMMIT is sent has had no effect: the session that is lost rolls back.
  const auto aborted = [](SqlAnswer answer) {
    answer.outcome = Outcome::kAborted;
    return answer;
  };
  // An outermost savepoint is a transaction, and its release the commit.
  constexpr const char* kBegins[] = {"SAVEPOINT outermost", "BEGIN IMMEDIATE", "BEGIN CONCURRENT",
                                     "BEGIN CONCURRENT"};
  const char* const begin = writes ? kBegins[prng_.Below(std::size(kBegins))] : "BEGIN READ ONLY";
  const bool is_savepoint = begin == kBegins[0];
  SqlAnswer begun =
      caller->Execute({SqlCaller::Statement(begin)}, false, AsksWriter(*caller) ? 0 : seen_lsn_);
  if (!begun.ok()) return aborted(std::move(begun));
  SqlAnswer whole;
  for (const v1::SqlStatement& statement : statements) {
    SqlAnswer answer = caller->Execute({statement}, false);
    if (!answer.ok()) return aborted(std::move(answer));
    whole.changes += answer.changes;
    whole.results.push_back(answer.results.empty() ? std::vector<SqlAnswer::Row>()
                                                   : std::move(answer.results[0]));
  }
  const char* const commit = is_savepoint ? "RELEASE outermost" : "COMMIT";
  SqlAnswer committed = caller->Execute({SqlCaller::Statement(commit)}, false);
  committed.results = std::move(whole.results);
  committed.changes = whole.changes;
  return committed;
}

SqlAnswer LoadClient::Transact(SqlCaller* caller, const Statements& statements, bool writes) {
  if (prng_.OneIn(3)) return Interactive(caller, statements, writes);
  return caller->Execute(statements, true, AsksWriter(*caller) ? 0 : seen_lsn_);
}

void LoadClient::RunLists(bool may_write) {
  const int64_t window = load_->appends_.load() / kAppendsPerWindow;
  ListPlan plan;
  for (uint64_t left = prng_.Between(1, 4); left > 0; --left) {
    const auto key = static_cast<int64_t>(prng_.Below(kKeysPerWindow)) + load_->options_.first_key +
                     window * kKeysPerWindow;
    if (may_write && prng_.OneIn(2)) {
      plan.Append(key, load_->next_value_++, &prng_);
      load_->appends_++;
    } else {
      plan.Read(key);
    }
  }
  // So that new rows of different clients often overlap.
  if (plan.writes && prng_.OneIn(2)) {
    const Statements cheque = WriteCheque(static_cast<int64_t>(prng_.Below(kAccounts)), 1, &prng_);
    plan.statements.insert(plan.statements.end(), cheque.begin(), cheque.end());
    plan.changes = true;
  }
  SqlCaller& caller = Choose(plan.writes);
  ListTransaction transaction;
  transaction.session = session_;
  transaction.is_strict = AsksWriter(caller) && (plan.writes || !load_->options_.reads_near);
  transaction.is_lsn_exact = load_->options_.has_exact_lsns;
  transaction.invoked = MonotonicNow();
  const SqlAnswer answer = Transact(&caller, plan.statements, plan.writes);
  transaction.outcome = answer.outcome;
  transaction.node = answer.node;
  transaction.ops = std::move(plan.ops);
  if (answer.ok()) {
    transaction.completed = MonotonicNow();
    transaction.lsn = Lsn(answer.lsn);
    for (size_t i = 0; i < transaction.ops.size(); ++i) {
      ListOp& op = transaction.ops[i];
      if (!op.appended) op.list = ParseList(OnlyValue(answer, plan.answers[i]));
    }
  }
  Note(caller, answer, transaction.invoked, plan.changes);
  // What only read and was not answered tells nothing.
  if (answer.ok() || plan.writes) record_.lists.push_back(std::move(transaction));
}

void LoadClient::RunRegister(bool may_write) {
  RegisterOp op = load_->DrawRegister(may_write, &prng_);
  Statements statements = op.is_write ? WriteRegister(op.key, op.value) : ReadRegister(op.key);
  // A register is read where it is written, or it would not be linearizable.
  if (load_->options_.reads_near) statements.push_back(TryToWrite());
  op.invoked = MonotonicNow();
  const SqlAnswer answer = caller_.Execute(statements, /*atomic=*/true);
  op.node = answer.node;
  op.lsn = Lsn(answer.lsn);
  if (answer.ok()) {
    op.completed = MonotonicNow();
    if (!op.is_write) op.value = RegisterIn(answer);
  }
  Note(caller_, answer, op.invoked, op.is_write);
  const bool may_have_written = op.is_write && answer.outcome == Outcome::kUnknown;
  if (answer.ok() || may_have_written) record_.registers.push_back(op);
}

void LoadClient::RunTransfer() {
  const auto from = static_cast<int64_t>(prng_.Below(kAccounts));
  const auto to = static_cast<int64_t>(prng_.Below(kAccounts));
  const auto amount = static_cast<int64_t>(prng_.Between(1, 5));
  const Nanos invoked = MonotonicNow();
  const SqlAnswer answer =
      Transact(&caller_, Transfer(from, to, amount, load_->options_.has_shards, &prng_), true);
  Note(caller_, answer, invoked, /*is_commit=*/from != to);
}

void LoadClient::RunTotal() {
  BankTotal seen;
  seen.invoked = MonotonicNow();
  SqlCaller& caller = Choose(false);
  const SqlAnswer answer = Transact(&caller, ReadTotal(), false);
  Note(caller, answer, seen.invoked, false);
  if (!answer.ok()) return;
  seen.completed = MonotonicNow();
  seen.node = answer.node;
  seen.total = NumberIn(OnlyValue(answer, 0), -1);
  record_.totals.push_back(std::move(seen));
}

}  // namespace sextant::fault
