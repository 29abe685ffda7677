// Connection: a connection to one PostgreSQL server, through libpq.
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
#include "absl/time/time.h"
#include "common/run/clock.h"
#include "postgres/core/admission.h"

struct pg_conn;
struct pg_result;

namespace sextant::postgres {

struct ServerAddress {
  std::string connection_string;
  // These override the string, unless they are empty.
  std::string host, hostaddr, port, password;
  std::string database = "postgres";  // for SQL
};

// One address for each host of the string. INVALID_ARGUMENT: libpq would not understand it, or
// would take a password for something else.
absl::StatusOr<std::vector<ServerAddress>> ParseConnectionString(const std::string& text);

class Connection {
 public:
  using Rows = std::vector<std::vector<std::string>>;
  enum class Protocol { kReplication, kSql, kBoth };

  // Calls that wait end with CANCELLED once `*stop` is set. It must outlive the connection.
  static absl::StatusOr<std::unique_ptr<Connection>> Open(const ServerAddress& address,
                                                          Protocol protocol,
                                                          const std::string& application,
                                                          const std::atomic<bool>* stop);
  Connection(const Connection&) = delete;
  ~Connection();

  // A command that takes longer ends with DEADLINE_EXCEEDED, and no other command can follow it.
  void set_timeout(absl::Duration timeout) { timeout_ = timeout; }

  // Empty if the server has no such setting.
  absl::StatusOr<std::string> Show(std::string_view setting);
  absl::StatusOr<bool> IsStandby();
  absl::StatusOr<ServerFacts> Describe(const std::string& slot);
  // Creates a physical slot, in place of any that has the name.
  absl::Status ReplaceSlot(const std::string& slot);
  // The one that libpq has found for this login, if any.
  std::string password() const;

  // Runs one command. With `columns`, it must return a row, and each has at least so many values.
  absl::StatusOr<Rows> Select(const std::string& command, size_t columns = 0);
  // The first value of its first row.
  absl::StatusOr<std::string> Value(const std::string& command);
  std::string Literal(std::string_view text) const;

  // A command with several results: Send, and then NextResult for each. Every row has at least
  // `columns` values. The result that begins a stream has no rows.
  absl::Status Send(const std::string& command);
  absl::StatusOr<Rows> NextResult(size_t columns = 0);
  // Waits until the command has ended.
  absl::Status Finish();

  // --- in a stream
  // `slot` may be empty. FAILED_PRECONDITION: the server has invalidated it.
  absl::Status StartStream(std::string_view slot, Timeline timeline, WalLsn lsn);
  // Ends a stream that the server has not ended, so that other commands can follow.
  absl::Status EndStream();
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
  // Null at the end of the command.
  absl::StatusOr<Result> AwaitResult();
  absl::Status Error(const pg_result* result = nullptr) const;

  pg_conn* const connection_;
  const int socket_;
  const std::atomic<bool>* const stop_;
  std::unique_ptr<char, void (*)(void*)> message_;
  absl::Duration timeout_ = absl::InfiniteDuration();
  Instant sent_ = run::Now();  // of the last command
};

}  // namespace sextant::postgres
