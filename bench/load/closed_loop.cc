// See closed_loop.h.
#include "bench/load/closed_loop.h"

#include <atomic>
#include <chrono>
#include <set>
#include <thread>
#include <vector>

#include "common/base/prng.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::bench {
namespace {

using Clock = std::chrono::steady_clock;

enum class Phase { kWarmUp, kMeasure, kStop };

// Letters and digits, so that no system has to escape them, and different ones each time.
std::string RandomValue(uint32_t bytes, Prng* prng) {
  static constexpr char kLetters[] = "abcdefghijklmnopqrstuvwxyz0123456789";
  std::string value(bytes, ' ');
  for (char& letter : value) letter = kLetters[prng->Below(sizeof kLetters - 1)];
  return value;
}

class Client {
 public:
  Client(std::unique_ptr<Connection> connection, const LoopOptions& options, uint64_t seed)
      : connection_(std::move(connection)), options_(options), prng_(seed) {}

  void Run(const std::atomic<Phase>* phase, std::atomic<uint64_t>* commits) {
    for (Phase now; (now = *phase) != Phase::kStop;) {
      const std::string value = RandomValue(options_.value_bytes, &prng_);
      const std::vector<std::string> statements =
          options_.work == Work::kMix ? Mix(value) : std::vector<std::string>();
      const auto begin = Clock::now();
      const absl::Status status = options_.work == Work::kUpsert ? connection_->Upsert(Row(), value)
                                  : options_.work == Work::kRead
                                      ? connection_->Read(Row())
                                      : connection_->Transact(statements);
      if (status.ok()) commits->fetch_add(1, std::memory_order_relaxed);
      if (now != Phase::kMeasure) continue;
      if (status.ok()) {
        ++result.commits;
        result.latency_ns.Record(static_cast<uint64_t>((Clock::now() - begin).count()));
      } else {
        if (result.errors++ == 0) result.first_error = std::string(View(status.message()));
      }
    }
  }

  LoopResult result;

 private:
  uint64_t Row() { return 1 + prng_.Below(options_.rows); }

  // 10 rows by key, 4 ranges of 100, and 3 updates, in the rows' order, so that no two transactions
  // wait for each other.
  std::vector<std::string> Mix(const std::string& value) {
    static constexpr char kSelect[] = "select value from sextant_bench where id ";
    std::vector<std::string> statements;
    for (int i = 0; i < 10; ++i) statements.push_back(Text(kSelect, "= ", Row()));
    for (int i = 0; i < 4; ++i) {
      const uint64_t from = Row();
      statements.push_back(Text(kSelect, "between ", from, " and ", from + 99));
    }
    for (const uint64_t row : std::set<uint64_t>{Row(), Row(), Row()}) {
      statements.push_back(Text("update sextant_bench set value = '", value, "' where id = ", row));
    }
    return statements;
  }

  const std::unique_ptr<Connection> connection_;
  const LoopOptions& options_;
  Prng prng_;
};

absl::Status FillRowByRow(Target* target, const LoopOptions& options) {
  // A few at a time: one by one would take longer than the measurement.
  constexpr int kFillers = 32;
  std::atomic<uint64_t> next{1};
  std::vector<absl::Status> results(kFillers);
  std::vector<std::thread> threads;
  for (int i = 0; i < kFillers; ++i) {
    threads.emplace_back([&, i] {
      auto connection = target->Connect();
      results[i] = connection.status();
      const std::string value(options.value_bytes, 'x');
      while (results[i].ok()) {
        const uint64_t row = next++;
        if (row > options.rows) return;
        results[i] = (*connection)->Upsert(row, value);
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  for (const absl::Status& result : results) RETURN_IF_ERROR(result);
  return absl::OkStatus();
}

absl::Status Fill(Target* target, const LoopOptions& options) {
  constexpr size_t kStatementBytes = 512 << 10;
  RETURN_IF_ERROR(target->Prepare());
  ASSIGN_OR_RETURN(const std::unique_ptr<Connection> connection, target->Connect());
  Prng prng(1);
  for (uint64_t row = 1; row <= options.rows;) {
    std::string insert = "insert into sextant_bench values ";
    for (; row <= options.rows && insert.size() < kStatementBytes; ++row) {
      insert += Text("(", row, ",'", RandomValue(options.value_bytes, &prng), "'),");
    }
    insert.pop_back();
    const absl::Status inserted = connection->Transact({insert});
    if (absl::IsUnimplemented(inserted)) return FillRowByRow(target, options);
    RETURN_IF_ERROR(inserted);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<LoopResult> RunClosedLoop(Target* target, const LoopOptions& options) {
  if (!options.keeps_table) RETURN_IF_ERROR(Fill(target, options));
  std::vector<std::unique_ptr<Client>> clients;
  for (int i = 0; i < options.clients; ++i) {
    ASSIGN_OR_RETURN(std::unique_ptr<Connection> connection, target->Connect());
    const uint64_t seed = static_cast<uint64_t>(Clock::now().time_since_epoch().count());
    clients.push_back(std::make_unique<Client>(std::move(connection), options, seed + i));
  }
  std::atomic<Phase> phase{Phase::kWarmUp};
  std::atomic<uint64_t> commits{0};
  std::vector<std::thread> threads;
  for (const auto& client : clients) threads.emplace_back([&] { client->Run(&phase, &commits); });
  LoopResult result;
  auto counted = Clock::now();
  const auto count_for = [&](double seconds) {
    const auto end = Clock::now() + std::chrono::duration<double>(seconds);
    while (counted + std::chrono::seconds(1) <= end) {
      std::this_thread::sleep_until(counted += std::chrono::seconds(1));
      result.by_second.push_back(commits.exchange(0));
    }
    std::this_thread::sleep_until(end);
  };
  count_for(options.warm_up_seconds);
  const auto begin = Clock::now();
  phase = Phase::kMeasure;
  count_for(options.seconds);
  phase = Phase::kStop;
  result.seconds = std::chrono::duration<double>(Clock::now() - begin).count();
  for (std::thread& thread : threads) thread.join();
  for (const auto& client : clients) {
    result.commits += client->result.commits;
    result.errors += client->result.errors;
    if (result.first_error.empty()) result.first_error = client->result.first_error;
    result.latency_ns.Add(client->result.latency_ns);
  }
  return result;
}

}  // namespace sextant::bench
