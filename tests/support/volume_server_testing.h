// A volume in memory behind a VolumeService, for tests of what talks to one by its address.
#pragma once

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <memory>
#include <string>

#include "common/base/text.h"
#include "compute-node/service/volume_service.h"
#include "tests/support/embedded/embedded_cluster.h"

namespace sextant::backup {

class VolumeServer {
 public:
  VolumeServer() {
    embedded::EmbeddedOptions options;
    options.geometry = {.page_bytes = 4096, .pages_per_pg = 4096, .pg_count = 1};
    cluster_ = *embedded::EmbeddedCluster::Create(std::move(options));
    EXPECT_EQ(cluster_->StartNodes(), absl::OkStatus());
    EXPECT_EQ(cluster_->StartWriter(absl::Seconds(60)), absl::OkStatus());
    backend_ = std::make_unique<server::VolumeBackend>(&cluster_->writer(), &cluster_->write_lock(),
                                                       server::VolumeServiceOptions{});
    service_.Attach(backend_.get());
    int port = 0;
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(&service_);
    server_ = builder.BuildAndStart();
    address_ = Text("127.0.0.1:", port);
  }
  ~VolumeServer() {
    service_.Detach(backend_.get(), absl::UnavailableError("this node is shutting down"));
    cluster_->writer().Shutdown();
    server_->Shutdown(std::chrono::system_clock::now());
    service_.AwaitUnused(backend_.get(), absl::InfiniteDuration());
    server_ = nullptr;
  }

  const std::string& address() const { return address_; }
  embedded::EmbeddedCluster& cluster() { return *cluster_; }

 private:
  std::unique_ptr<embedded::EmbeddedCluster> cluster_;
  std::unique_ptr<server::VolumeBackend> backend_;
  server::VolumeService service_;
  std::unique_ptr<grpc::Server> server_;
  std::string address_;
};

// The first column of the first row; of a statement that gives none, "".
inline std::string RunSql(const std::string& path, const std::string& sql) {
  sqlite3* database = nullptr;
  EXPECT_EQ(sqlite3_open(path.c_str(), &database), SQLITE_OK);
  std::string result;
  const auto take = [](void* to, int, char** values, char**) {
    if (static_cast<std::string*>(to)->empty() && values[0]) {
      *static_cast<std::string*>(to) = values[0];
    }
    return 0;
  };
  EXPECT_EQ(sqlite3_exec(database, sql.c_str(), take, &result, nullptr), SQLITE_OK)
      << sqlite3_errmsg(database);
  sqlite3_close(database);
  return result;
}

// Some 2 MB in a table and an index.
inline void MakeDatabase(const std::string& path) {
  RunSql(path,
         "CREATE TABLE t(id INTEGER PRIMARY KEY, v); CREATE INDEX i ON t(v);"
         "WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < 5000)"
         "INSERT INTO t SELECT x, printf('%0200d', x * 7919 % 5000) FROM n");
}

}  // namespace sextant::backup
