// FrontendTest: a server on loopback, with SQL on a volume in memory behind it. SqlBehindFrontends:
// without the server.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <utility>

#include "compute-node/service/sql_service.h"
#include "frontend/http/http_server.h"
#include "frontend/mysql/mysql_server.h"
#include "tests/support/sql/memory_volume.h"

namespace sextant::frontend {

inline constexpr std::chrono::seconds kPatience(60);  // of a slow machine

class SqlBehindFrontends : public ::testing::Test {
 protected:
  // Statements run from here on.
  void Open(const sql::SqlOptions& options = {
                .threads = 2, .max_sessions = 8, .default_timeout = absl::Minutes(1)}) {
    executor_ = std::make_unique<sql::SqlExecutor>(&volume_, &write_lock_, options);
    service_.Attach(executor_.get());
  }
  // As in a failover. Before the end of a server: what SQL runs holds its connections, also once it
  // has answered.
  void Close() {
    if (executor_ == nullptr) return;
    const absl::Status why = absl::UnavailableError("another node is the writer now");
    service_.Detach(why);
    executor_->CloseSessions(why);
    service_.AwaitUnused(absl::Seconds(2));
    executor_.reset();
  }
  void TearDown() override { Close(); }

  sql::MemoryVolume volume_;
  compute::WriteLock write_lock_;
  server::SqlService service_;
  sql::SessionRegistry& sessions_ = service_.sessions();
  std::unique_ptr<sql::SqlExecutor> executor_;
};

class FrontendTest : public SqlBehindFrontends {
 protected:
  void TearDown() override { End(); }
  // In place of the one before.
  void Listen(const HttpOptions& options) { Replace(StartHttpServer, options); }
  void Listen(const MysqlOptions& options) { Replace(StartMysqlServer, options); }

  std::unique_ptr<Server> server_;

 private:
  template <typename Start, typename Options>
  void Replace(Start start, const Options& options) {
    const bool has_sql = executor_ != nullptr;
    End();
    auto server = start("127.0.0.1:0", options);
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
    if (has_sql) Open();
  }
  void End() {
    Close();
    server_.reset();
  }
};

}  // namespace sextant::frontend
