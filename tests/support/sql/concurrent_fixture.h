// ConcurrentTest: two sessions on a volume in memory, with a table of three rows.
#pragma once

#include <gmock/gmock.h>

#include <future>
#include <initializer_list>
#include <string>

#include "tests/support/sql/session_fixture.h"

namespace sextant::sql {

class ConcurrentTest : public SessionTest {
 protected:
  explicit ConcurrentTest(SqlOptions options = {}) : SessionTest(std::move(options)) {
    Do(b_, {"CREATE TABLE t(id INTEGER PRIMARY KEY, v)", "INSERT INTO t(v) VALUES(10),(20),(30)"});
  }
  // No row lock and no reserved id outlives its transaction.
  void TearDown() override {
    a_.Run("ROLLBACK");
    b_.Run("ROLLBACK");
    EXPECT_TRUE(Eventually([this] { return executor_->coordinator().is_idle(); }));
  }

  // Runs statements that must succeed, each as a request. Returns the rows of the last.
  static std::string Do(SqlClient& client, std::initializer_list<std::string> statements) {
    std::string rows;
    for (const std::string& sql : statements) {
      const Answer answer = client.Run(sql);
      EXPECT_EQ(answer.message(), "") << sql;
      rows = answer.rows();
    }
    return rows;
  }
  static bool IsConflict(const Answer& answer) {
    return answer.error.has_value() && answer.error->sqlite_code == SQLITE_BUSY_SNAPSHOT &&
           answer.error->code == absl::StatusCode::kAborted && answer.error->is_retriable;
  }
  static bool HasWriteLock(SqlClient& client) {
    return client.session().write_lock_time().has_value();
  }
  // Returns when the request waits for a lock.
  static std::future<Answer> StartWaiting(SqlClient& client, Request request) {
    std::future<Answer> answer = client.Start(std::move(request));
    EXPECT_TRUE(Eventually(
        [&] { return IsReady(answer) || !client.session().lock_waits().awaited.empty(); }));
    EXPECT_FALSE(IsReady(answer));
    return answer;
  }
  static std::future<Answer> StartWaiting(SqlClient& client, const std::string& sql) {
    return StartWaiting(client, MakeRequest({sql}));
  }
  ContentionWatch::Totals totals() { return executor_->contention().totals(); }

  SqlClient a_{*executor_}, b_{*executor_};
};

}  // namespace sextant::sql
