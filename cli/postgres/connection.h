// Connection: a physical replication connection to PostgreSQL, through libpq.
//
// UNAVAILABLE: the connection failed or the command may pass later. OUT_OF_RANGE: the server lacks
// a file. UNAUTHENTICATED: it runs, but refuses the connection. No error contains the password.
// Not thread-safe, except for Wait.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/postgres/core/admission.h"

struct pg_conn;
struct pg_result;

namespace sextant::postgres {

// INVALID_ARGUMENT: libpq would not understand it, or would take a password for something else.
absl::Status CheckConnectionString(const std::string& text);

class Connection {
 public:
  using Rows = std::vector<std::vector<std::string>>;

  // Calls that wait end with CANCELLED once `*stop` is set. It must outlive the connection.
  static absl::StatusOr<std::unique_ptr<Connection>> Open(const std::string& connection_string,
                                                          const std::string& application,
                                                          const std::atomic<bool>* stop);
  Connection(const Connection&) = delete;
  ~Connection();

  // Empty if the server has no such setting.
  absl::StatusOr<std::string> Show(std::string_view setting);
  // UNAVAILABLE while the server is in recovery.
  absl::StatusOr<ServerFacts> Describe();
  // Creates the physical slot if it is missing.
  absl::Status EnsureSlot(const std::string& slot);

  // A command with several results: Send, and then NextResult for each. Every row has at least
  // `columns` values. The result that begins a stream has no rows.
  absl::Status Send(const std::string& command);
  absl::StatusOr<Rows> NextResult(size_t columns = 0);
  // Waits until the command has ended.
  absl::Status Finish();

  // --- in a stream
  // Returns when the server has sent something, or after a fraction of a second.
  absl::Status Wait() const;
  // Takes in what the server has sent, without waiting.
  absl::Status Receive();
  // The next message that was taken in, until the next call. Empty if there is none yet, and
  // nullopt at the end of the stream.
  absl::StatusOr<std::optional<std::string_view>> NextMessage();
  // The same, but waits for it.
  absl::StatusOr<std::optional<std::string_view>> AwaitMessage();
  // Never waits. What the socket does not take leaves with the next message.
  absl::Status SendMessage(std::string_view message);

 private:
  using Result = std::unique_ptr<pg_result, void (*)(pg_result*)>;

  Connection(pg_conn* connection, const std::atomic<bool>* stop);
  // The first row.
  absl::StatusOr<std::vector<std::string>> Query(const std::string& command, size_t columns);
  // Null at the end of the command.
  absl::StatusOr<Result> AwaitResult();
  absl::Status Error(const pg_result* result = nullptr) const;

  pg_conn* const connection_;
  const int socket_;
  const std::atomic<bool>* const stop_;
  std::unique_ptr<char, void (*)(void*)> message_;
};

}  // namespace sextant::postgres
