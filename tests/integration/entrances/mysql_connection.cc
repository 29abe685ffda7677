// Connections by MySQL's protocol.
#include <memory>
#include <optional>
#include <string>

#include "tests/integration/entrances/connection.h"
#include "tests/support/mysql_client.h"

namespace sextant::testing {
namespace {

Answer AnswerOfMysql(const mysql::Reply& reply) {
  constexpr int kOutcomeUnknown = 1180;
  if (reply.error != 0) {
    return {.code = reply.error < 0 ? Answer::kDisconnected : std::to_string(reply.error),
            .message = reply.message,
            .is_outcome_unknown = reply.error == kOutcomeUnknown};
  }
  return {.rows = reply.text(), .last_insert_rowid = static_cast<int64_t>(reply.insert_id)};
}

class MysqlConnection final : public Connection {
 public:
  explicit MysqlConnection(const Endpoint& endpoint)
      : client_(endpoint.address, kAnswerTimeout),
        login_(AnswerOfMysql(client_.LogIn(
            {.user = endpoint.user, .password = endpoint.password, .has_tls = true}))) {}
  ~MysqlConnection() override { client_.SendCloseNotify(); }

  void Send(const std::string& sql) override {
    constexpr char kQuery = '\x03';
    if (login_.ok()) client_.Write(kQuery + sql, 0);
  }
  Answer Receive() override {
    return login_.ok() ? AnswerOfMysql(client_.ReadReply(/*is_binary=*/false)) : login_;
  }
  Answer Prepare(const std::string& sql) {
    return login_.ok() ? AnswerOfMysql(client_.Prepare(sql)) : login_;
  }

 private:
  mysql::MysqlClient client_;
  const Answer login_;
};

}  // namespace

std::unique_ptr<Connection> ConnectByMysql(const Endpoint& endpoint) {
  return std::make_unique<MysqlConnection>(endpoint);
}

Answer PrepareByMysql(const Endpoint& endpoint, const std::string& sql, int count) {
  MysqlConnection connection(endpoint);
  Answer answer;
  for (int i = 0; i < count && answer.ok(); ++i) answer = connection.Prepare(sql);
  return answer;
}

}  // namespace sextant::testing
