// SqlCaller: one client's session, and the truth about what became of each request. On a bare
// stream: a judge wants to see what a client that repeats would hide.
//
// One thread uses it; Interrupt() may come from any.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/sql_stream.h"
#include "fault/history/history.h"

namespace sextant::fault {

struct SqlAnswer {
  Outcome outcome = Outcome::kCommitted;
  std::string error;  // where the outcome is not kCommitted
  std::string node;   // that answered, "127.0.0.1:20001"
  uint64_t lsn = 0;
  int64_t changes = 0;                    // rows
  using Row = std::vector<std::string>;   // NULL is empty
  std::vector<std::vector<Row>> results;  // by statement
  bool ok() const { return outcome == Outcome::kCommitted; }
};

// Opens a session with the node at `address`, which is waited for so long.
using OpenStream = std::function<absl::StatusOr<std::unique_ptr<client::SqlStream>>(
    const std::string& address, absl::Duration patience)>;
// As the client library has it: over the SQL channel, where there is one.
absl::StatusOr<std::unique_ptr<client::SqlStream>> OpenAsClients(const std::string& address,
                                                                 absl::Duration patience);
absl::StatusOr<std::unique_ptr<client::SqlStream>> OpenOverGrpc(const std::string& address,
                                                                absl::Duration patience);

// The addresses of nodes that come and go, as they are now. From any thread.
using FindEndpoints = std::function<std::vector<std::string>()>;

class SqlCaller {
 public:
  // Waits at most `timeout` for each answer; the server is told so. With `must_write` sessions are
  // kept only with nodes that take writes (Load's tables must be there): which node that is moves.
  SqlCaller(std::vector<std::string> endpoints, absl::Duration timeout, bool must_write = false,
            OpenStream open = OpenAsClients)
      : endpoints_(std::move(endpoints)),
        timeout_(timeout),
        must_write_(must_write),
        open_(std::move(open)) {}

  // Unless it is null, each Connect uses what `find` returns in place of the endpoints.
  void Follow(FindEndpoints find) { find_ = std::move(find); }

  static v1::SqlStatement Statement(const std::string& sql,
                                    const std::vector<int64_t>& parameters = {});

  // Opens a session with one of the endpoints, beginning with that of number `first`, if there is
  // none. False: nobody opens one now.
  bool Connect(size_t first);
  void Disconnect();
  bool is_connected() const { return session_ != nullptr; }

  // Runs them on the session that is open. kAborted: they had no effect. kUnknown: they may have
  // had; the session is over then, and so it is wherever the connection breaks.
  SqlAnswer Execute(const std::vector<v1::SqlStatement>& statements, bool atomic,
                    uint64_t min_lsn = 0);

  // Ends a call that is under way.
  void Interrupt();

  // What each endpoint said when Connect last failed.
  const std::string& why_unconnected() const { return why_unconnected_; }

 private:
  SqlAnswer Broken(const absl::Status& status);

  const std::vector<std::string> endpoints_;
  const absl::Duration timeout_;
  const bool must_write_;
  const OpenStream open_;
  FindEndpoints find_;
  std::string why_unconnected_;
  std::mutex mutex_;  // of session_'s life; held by its user only while it changes
  std::unique_ptr<client::SqlStream> session_;
};

}  // namespace sextant::fault
