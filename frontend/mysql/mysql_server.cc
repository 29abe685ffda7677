// See mysql_server.h.
#include "frontend/mysql/mysql_server.h"

#include <utility>

#include "frontend/event_loop.h"
#include "frontend/mysql/mysql_connection.h"

namespace sextant::frontend {
namespace {

class MysqlServerImpl final : public MysqlServer {
 public:
  MysqlServerImpl(sql::SessionRegistry* sessions, MysqlOptions options)
      : shared_{sessions, std::move(options)},
        loop_(
            [this](EventLoop::Tcp::socket socket) {
              std::make_shared<MysqlConnection>(std::move(socket), &shared_)->Start();
            },
            [this] { MysqlConnection::EndLate(&shared_); }) {}

  absl::Status Listen(const std::string& listen) { return loop_.Listen(listen, "MySQL"); }
  const std::string& address() const override { return loop_.address(); }

 private:
  MysqlShared shared_;
  EventLoop loop_;  // ends before what its connections share
};

}  // namespace

absl::StatusOr<std::unique_ptr<MysqlServer>> MysqlServer::Start(const std::string& listen,
                                                                sql::SessionRegistry* sessions,
                                                                MysqlOptions options) {
  auto server = std::make_unique<MysqlServerImpl>(sessions, std::move(options));
  if (absl::Status status = server->Listen(listen); !status.ok()) return status;
  return std::unique_ptr<MysqlServer>(std::move(server));
}

}  // namespace sextant::frontend
