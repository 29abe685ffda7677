// Clients of a Load for HTTP and MySQL, in place of OpenAsClients (sql_caller.h). Each
// takes the address of a listener, and no request that needs a reader's promises.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/sql_stream.h"

namespace sextant::fault {

class MariadbConnection;

absl::StatusOr<std::unique_ptr<client::SqlStream>> OpenOverHttp(const std::string& address,
                                                                absl::Duration patience);
absl::StatusOr<std::unique_ptr<client::SqlStream>> OpenOverMysql(const std::string& address,
                                                                 absl::Duration patience);

// Connections by MySQL's protocol that outlive sessions: each thread has its own for good, as
// clients of an edge may expect. What a session leaves open is rolled back.
class KeptConnections {
 public:
  // While this lives.
  absl::StatusOr<std::unique_ptr<client::SqlStream>> Open(const std::string& address,
                                                          absl::Duration patience);
  // Those that broke; from any thread.
  int lost() const { return lost_.load(); }

 private:
  std::mutex mutex_;
  std::map<std::thread::id, std::shared_ptr<MariadbConnection>> connections_;
  std::atomic<int> lost_ = 0;
};

}  // namespace sextant::fault
