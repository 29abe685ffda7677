// ShellTest: a shell with a real SqlService on a volume in memory, and the sqlite3 shell beside it.
#pragma once

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <sstream>
#include <string>
#include <utility>

#include "cli/sql/shell.h"
#include "client/session.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "compute-node/service/sql_service.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/temporary_folder.h"

namespace sextant::cli {

class ShellTest : public ::testing::Test {
 protected:
  ShellTest() { Serve(); }
  ~ShellTest() override { StopServing(); }
  void Serve(absl::Duration idle_write_limit = absl::Seconds(30)) {
    executor_ = std::make_unique<sql::SqlExecutor>(
        volume_.get(), &write_lock_,
        sql::SqlOptions{.threads = 2, .idle_write_limit = idle_write_limit});
    service_ = std::make_unique<server::SqlService>();
    service_->Attach(executor_.get());
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.SetMaxReceiveMessageSize(rpc::kMaxMessageBytes);
    builder.SetMaxSendMessageSize(rpc::kMaxMessageBytes);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, 0);  // as every node
    builder.RegisterService(service_.get());
    server_ = builder.BuildAndStart();
  }
  void StopServing() {
    const absl::Status why = absl::UnavailableError("this node is shutting down");
    service_->Detach(why);
    executor_->CloseSessions(why);
    service_->AwaitUnused(absl::Seconds(2));  // sessions are told before the server ends
    executor_.reset();
    server_->Shutdown(std::chrono::system_clock::now());
    server_.reset();
  }
  void ServeEmptyVolume() {
    StopServing();
    volume_ = std::make_unique<sql::MemoryVolume>();
    Serve();
  }
  ShellOptions Options() {
    ShellOptions options;
    options.connect = [this] {
      return client::Client({Text("127.0.0.1:", port_)})
          .NewCalls({.connect_patience = absl::Seconds(20), .patience = absl::Seconds(1)});
    };
    options.print_status = [](std::ostream& out) {
      out << "all is well\n";
      return absl::OkStatus();
    };
    options.out = &out_;
    options.err = &err_;
    return options;
  }
  ShellOptions NoBail() {
    ShellOptions options = Options();
    options.run.bail = false;
    return options;
  }
  std::string Write(const std::string& name, const std::string& text) {
    const std::string path = root_ + "/" + name;
    std::ofstream(path) << text;
    return path;
  }
  // What the shell prints for a script; errors go to err_.
  std::string Run(const std::string& script, ShellOptions options) {
    out_.str("");
    err_.str("");
    Shell shell(std::move(options));
    EXPECT_TRUE(shell.RunFile(Write("script.sql", script)).ok());
    result_ = shell.result();
    return out_.str();
  }
  std::string Run(const std::string& script) { return Run(script, Options()); }
  // What the sqlite3 shell prints for it.
  std::string Sqlite(const std::string& script) {
    const std::string path = Write("theirs.sql", script);
    FILE* pipe = popen(Text("sqlite3 ", root_, "/theirs.db < ", path, " 2>/dev/null").c_str(), "r");
    std::string text;
    char buffer[4096];
    for (size_t n = fread(buffer, 1, sizeof buffer, pipe); n > 0;
         n = fread(buffer, 1, sizeof buffer, pipe)) {
      text.append(buffer, n);
    }
    pclose(pipe);
    return text;
  }

  sextant::testing::TemporaryFolder folder_;
  const std::string root_ = folder_.path();
  std::unique_ptr<sql::MemoryVolume> volume_ = std::make_unique<sql::MemoryVolume>();
  compute::WriteLock write_lock_;
  std::unique_ptr<sql::SqlExecutor> executor_;
  std::unique_ptr<server::SqlService> service_;
  std::unique_ptr<grpc::Server> server_;
  int port_ = 0;
  std::ostringstream out_, err_;
  absl::Status result_;
};

inline bool HasSqliteShell() { return system("command -v sqlite3 >/dev/null 2>&1") == 0; }

}  // namespace sextant::cli
