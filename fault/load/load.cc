// See load.h.
#include "fault/load/load.h"

#include <algorithm>
#include <charconv>
#include <map>

#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/thread.h"
#include "fault/load/clock.h"
#include "fault/load/load_client.h"
#include "fault/load/statements.h"
#include "fault/load/store_client.h"

namespace sextant::fault {
namespace {

// Far above every timeout of server and connection: who waits longer will wait for ever.
constexpr absl::Duration kPatience = absl::Seconds(120);

// Tries again until it is answered.
absl::StatusOr<SqlAnswer> Insist(const std::vector<std::string>& endpoints,
                                 const Statements& statements, absl::Duration timeout,
                                 bool must_write = false, OpenStream open = OpenAsClients) {
  const Instant deadline = run::Now() + timeout;
  SqlCaller caller(endpoints, std::min(timeout, absl::Seconds(10)), must_write, std::move(open));
  std::string error;
  for (size_t i = 0;; ++i) {
    if (caller.Connect(i)) {
      SqlAnswer answer = caller.Execute(statements, true);
      if (answer.ok()) return answer;
      error = answer.error;
    } else {
      error = caller.why_unconnected();
    }
    if (run::Now() >= deadline) return absl::DeadlineExceededError(error);
    run::Pause(absl::Milliseconds(20));
  }
}

// Of lists and registers; the bank goes on.
uint32_t ChecksumOf(const SqlAnswer& answer) {
  std::string all;
  for (size_t statement = 0; statement < 2; ++statement) {
    for (const SqlAnswer::Row& row : answer.results.at(statement)) {
      all += Text(row.at(0), "=", row.at(1), ";");
    }
    all += "|";
  }
  return Crc32c(all);
}

int64_t ToNumber(const std::string& text) {
  int64_t value = -1;
  std::from_chars(text.data(), text.data() + text.size(), value);
  return value;
}

template <typename T>
void Append(std::vector<T>* to, const std::vector<T>& from) {
  to->insert(to->end(), from.begin(), from.end());
}

}  // namespace

absl::Status Load::Prepare(const std::vector<std::string>& endpoints, absl::Duration timeout,
                           OpenStream open, bool has_shards) {
  return Insist(endpoints, MakeTables(has_shards), timeout, /*must_write=*/false, std::move(open))
      .status();
}

Load::Load(LoadOptions options)
    : options_(std::move(options)),
      next_value_(options_.first_value),
      next_session_(options_.first_session) {
  Prng prng(options_.seed);
  const auto add = [&](LoadClient::Duty duty) {
    const size_t turn = clients_.size() % (options_.doors.size() + 1);
    const bool has_door = turn > 0 && duty != LoadClient::Duty::kReadsReplicas;
    clients_.push_back(std::make_unique<LoadClient>(
        this, duty, prng.Next(), has_door ? &options_.doors[turn - 1] : nullptr));
  };
  for (int i = 0; i < options_.clients; ++i) add(LoadClient::Duty::kAll);
  add(LoadClient::Duty::kReadsOnly);
  for (size_t i = 0; i < options_.readers.size(); ++i) add(LoadClient::Duty::kReadsReplicas);
  for (const std::shared_ptr<RegisterStore>& store : options_.stores) {
    store_clients_.push_back(std::make_unique<StoreClient>(this, store, prng.Next()));
  }
}

Load::~Load() = default;

void Load::Start() {
  for (const auto& client : clients_) client->Start();
  for (const auto& client : store_clients_) client->Start();
}

void Load::Stop() {
  stop_.store(true);
  const Instant deadline = run::Now() + kPatience;
  for (size_t i = 0; i < clients_.size(); ++i) {
    while (!clients_[i]->has_ended() && run::Now() < deadline) {
      run::Pause(absl::Milliseconds(2));
    }
    if (!clients_[i]->has_ended()) {
      record_.stuck.push_back(Text("client ", i, " waits for an answer and gets none"));
      clients_[i]->Interrupt();
    }
    clients_[i]->Join();
    Take(clients_[i]->record());
  }
  for (const auto& client : store_clients_) client->Join();  // they give up by themselves
  record_.samples = SamplesFrom(0);
}

void Load::BeginHistory(HistoryCut cut) {
  cut.at = MonotonicNow();
  record_.cuts.push_back(std::move(cut));
  ++histories_;
}

void Load::Take(const LoadRecord& theirs) {
  Append(&record_.lists, theirs.lists);
  Append(&record_.registers, theirs.registers);
  Append(&record_.totals, theirs.totals);
}

RegisterOp Load::DrawRegister(bool may_write, Prng* prng) {
  RegisterOp op;
  const int64_t window = register_ops_++ / kRegisterOpsPerWindow;
  op.key = static_cast<int64_t>(prng->Below(kKeysPerWindow)) + options_.first_key +
           window * kKeysPerWindow;
  op.is_write = may_write && prng->OneIn(2);
  const bool is_delete = op.is_write && prng->OneIn(3);
  if (op.is_write) op.value = is_delete ? kUnwritten : next_value_++;
  return op;
}

void Load::Add(const Sample& sample) {
  {
    std::lock_guard<std::mutex> lock(samples_mutex_);
    samples_.push_back(sample);
  }
  if (sample.outcome == Outcome::kCommitted) (sample.is_commit ? commits_ : reads_)++;
}

std::vector<Sample> Load::SamplesFrom(size_t from) const {
  std::lock_guard<std::mutex> lock(samples_mutex_);
  return {samples_.begin() + static_cast<long>(std::min(from, samples_.size())), samples_.end()};
}

int64_t Load::next_key() const {
  const int64_t windows =
      std::max(appends_.load() / kAppendsPerWindow, register_ops_.load() / kRegisterOpsPerWindow);
  return options_.first_key + (windows + 1) * kKeysPerWindow;
}

absl::StatusOr<uint32_t> Load::ReadAll(absl::Duration timeout) {
  const int64_t end = next_key();
  const Nanos invoked = MonotonicNow();
  ASSIGN_OR_RETURN(
      const SqlAnswer answer,
      Insist(options_.find_nodes != nullptr ? options_.find_nodes() : options_.writers,
             ReadAllOf(options_.first_key, end), timeout, options_.writers_move, options_.open));
  const Nanos completed = MonotonicNow();
  std::map<int64_t, std::string> lists, registers;
  for (int64_t key = options_.first_key; key < end; ++key) lists[key] = registers[key] = "";
  for (const SqlAnswer::Row& row : answer.results.at(0)) lists[ToNumber(row.at(0))] = row.at(1);
  for (const SqlAnswer::Row& row : answer.results.at(1)) registers[ToNumber(row.at(0))] = row.at(1);
  ListTransaction all;
  all.session = next_session_++;
  all.node = answer.node;
  all.invoked = invoked;
  all.completed = completed;
  all.outcome = Outcome::kCommitted;
  all.lsn = Lsn(answer.lsn);
  all.is_lsn_exact = options_.has_exact_lsns;
  for (const auto& [key, text] : lists) all.ops.push_back(ListOp::Read(key, ParseList(text)));
  record_.lists.push_back(std::move(all));
  for (const auto& [key, text] : registers) {
    record_.registers.push_back(
        {key, false, text.empty() ? kUnwritten : ToNumber(text), invoked, completed});
  }
  record_.totals.push_back(
      {invoked, completed, answer.node, ToNumber(answer.results.at(2).at(0).at(0))});
  for (const auto& client : store_clients_) {
    RETURN_IF_ERROR(client->ReadAll(options_.first_key, end, run::Now() + timeout));
    Take(client->record());
  }
  return ChecksumOf(answer);
}

absl::StatusOr<uint32_t> Load::Checksum(const std::vector<std::string>& endpoints, int64_t first,
                                        int64_t end, absl::Duration timeout) {
  ASSIGN_OR_RETURN(const SqlAnswer answer, Insist(endpoints, ReadAllOf(first, end), timeout));
  return ChecksumOf(answer);
}

}  // namespace sextant::fault
