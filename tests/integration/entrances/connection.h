// Connection: one SQL session of one user, over any of the protocols that Sextant serves.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <ostream>
#include <string>

namespace sextant::testing {

// Only bounds a test that has failed.
inline constexpr std::chrono::seconds kAnswerTimeout(120);

struct Answer {
  static constexpr char kDisconnected[] = "disconnected";

  std::string rows = {};  // "a|b;c|NULL;"
  // The protocol's name of the error: "PERMISSION_DENIED", "SQLITE_AUTH" or "1142". Empty: success.
  std::string code = {};
  std::string message = {};
  bool is_outcome_unknown = false;
  int64_t last_insert_rowid = 0;

  bool ok() const { return code.empty(); }
  // The rows, or the error.
  std::string text() const { return ok() ? rows : "error " + code + ": " + message.substr(0, 500); }
  // Adds a value to `rows`.
  void Add(const std::string& value, bool ends_row) { rows += value + (ends_row ? ";" : "|"); }
};

inline void PrintTo(const Answer& answer, std::ostream* out) {
  *out << (answer.ok() ? "success: " : "") << answer.text().substr(0, 600);
}

class Connection {
 public:
  // Closes the session. If a statement is running, the client leaves without waiting for it.
  virtual ~Connection() = default;

  // Sends one statement and returns without its answer.
  virtual void Send(const std::string& sql) = 0;
  virtual Answer Receive() = 0;

  Answer Run(const std::string& sql) {
    Send(sql);
    return Receive();
  }
};

struct Endpoint {
  std::string address;  // HOST:PORT
  std::string ca_file;
  std::string user;
  std::string password;
};

// A refused login is reported in the answer to the first statement.
std::unique_ptr<Connection> ConnectByGrpcBatch(const Endpoint& endpoint);
std::unique_ptr<Connection> ConnectByGrpc(const Endpoint& endpoint);
std::unique_ptr<Connection> ConnectByChannel(const Endpoint& endpoint);
std::unique_ptr<Connection> ConnectByLibrary(const Endpoint& endpoint);
std::unique_ptr<Connection> ConnectByMysql(const Endpoint& endpoint);
std::unique_ptr<Connection> ConnectByLibsql(const Endpoint& endpoint);
std::unique_ptr<Connection> ConnectByPlanetscale(const Endpoint& endpoint);

// Requests that only one protocol has, for the checks of its limits. Each uses a new session.

Answer BindNullsByLibrary(const Endpoint& endpoint, const std::string& sql, size_t count);
// Prepares `sql` `count` times, and returns the first error.
Answer PrepareByMysql(const Endpoint& endpoint, const std::string& sql, int count);
// `request` is the JSON of one request of a pipeline.
Answer RequestByLibsql(const Endpoint& endpoint, const std::string& request);
// `body` is the JSON of a call of Execute.
Answer RequestByPlanetscale(const Endpoint& endpoint, const std::string& body);

}  // namespace sextant::testing
