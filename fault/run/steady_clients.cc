// See steady_clients.h.
#include "fault/run/steady_clients.h"

#include "client/directory.h"
#include "common/run/clock.h"
#include "fault/load/library_stream.h"

namespace sextant::fault {

SteadyClients::SteadyClients(const LoadOptions& load, uint64_t row_bytes) : row_bytes_(row_bytes) {
  const auto directory = std::make_shared<client::Directory>(load.writers, load.seed);
  const auto by_library = [directory, seed = load.seed](const std::string& node, absl::Duration) {
    return std::make_unique<LibraryStream>(
        node, std::make_unique<client::SqlCalls>(directory, client::SessionOptions(), seed));
  };
  std::vector<LoadDoor> kinds = load.doors;
  kinds.push_back({load.open, load.writers, "the SQL channel"});
  kinds.push_back({by_library, load.writers, "the client library"});
  for (const LoadDoor& kind : kinds) {
    commits_.push_back({kind.name});
    callers_.emplace_back(kind.writers, load.timeout, /*must_write=*/false, kind.open);
  }
  for (size_t i = 0; i < kinds.size(); ++i) {
    tasks_.emplace_back().Start("steady-client",
                                [this, i, node = size_t{0}]() mutable { return Commit(i, &node); });
  }
}

SteadyClients::~SteadyClients() {
  for (run::PeriodicTask& task : tasks_) task.RequestStop();
  for (SqlCaller& caller : callers_) caller.Interrupt();
}

absl::Duration SteadyClients::Commit(size_t client, size_t* node) {
  constexpr absl::Duration kRest = absl::Milliseconds(125), kLongestRefusal = absl::Seconds(1);
  // Random bytes cannot be compressed, and no other client uses negative keys.
  const v1::SqlStatement overwrite =
      SqlCaller::Statement("REPLACE INTO payloads VALUES(?1, randomblob(?2))",
                           {-1 - static_cast<int64_t>(client), static_cast<int64_t>(row_bytes_)});
  SqlCaller& caller = callers_[client];
  const Instant sent = run::Now();
  const SqlAnswer answer = caller.Connect(*node)
                               ? caller.Execute({overwrite}, /*atomic=*/false)
                               : SqlAnswer{Outcome::kAborted, caller.why_unconnected()};
  const std::lock_guard lock(mutex_);
  if (answer.ok()) {
    commits_[client].acknowledged.push_back(MonotonicNow());
  } else {
    commits_[client].last_error = answer.error;
    if (run::Now() - sent < kLongestRefusal) ++*node;
  }
  return kRest;
}

std::vector<Anomaly> SteadyClients::AwaitCommits(uint64_t bytes, absl::Duration limit) {
  for (const Nanos since = MonotonicNow();; run::Pause(absl::Milliseconds(50))) {
    const std::lock_guard lock(mutex_);
    std::vector<Anomaly> pauses = CheckClientPauses(commits_, began_, MonotonicNow(), limit);
    if (!pauses.empty() || HaveAllWritten(commits_, since, row_bytes_, bytes)) return pauses;
  }
}

absl::Duration SteadyClients::LongestPause() {
  const std::lock_guard lock(mutex_);
  absl::Duration longest;
  for (const ClientCommits& client : commits_)
    longest = std::max(longest, LongestPauseOf(client, began_, MonotonicNow()));
  return longest;
}

}  // namespace sextant::fault
