// EngineTest: a source's engine under sessions, in a folder of the test's; replicas that catch up
// with it; both stopped and opened again.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "binlog-mode/engine/replica_engine.h"
#include "binlog-mode/engine/source_engine.h"
#include "tests/support/binlog/database_digest.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::binlog {

inline const ReplicaCopy kReplica{"replica", ReplicaId(77)};

inline std::string DigestOf(const std::string& folder) {
  const auto db = OpenDatabase(folder + "/data.sqlite");
  return DatabaseDigest(db->get());
}

class EngineTest : public ::testing::Test {
 protected:
  ~EngineTest() override { StopSource(); }

  void StartSource(SourceOptions options = {}, uint64_t max_file_bytes = 4096) {
    auto data = LocalData::Open(SourceFolder(), ReplicaId(1), {.max_file_bytes = max_file_bytes});
    ASSERT_OK(data.status());
    data_ = *std::move(data);
    auto engine = SourceEngine::Start(data_.get(), &write_lock_, SourceId(0xa), std::move(options));
    ASSERT_OK(engine.status());
    source_ = *std::move(engine);
    sql::SqlOptions sql_options;
    sql_options.threads = 3;
    executor_ = std::make_unique<sql::SqlExecutor>(source_.get(), &write_lock_, sql_options);
  }
  void StopSource() {
    if (source_ != nullptr) source_->Stop();
    executor_.reset();
    source_.reset();
    data_.reset();
  }
  std::string SourceFolder() const { return folder_.path() + "/source"; }
  std::string ReplicaFolder() const { return folder_.path() + "/replica"; }

  // A replica that has caught up with the source, then stops; what it holds.
  void Replicate() {
    auto data = LocalData::Open(ReplicaFolder(), kReplica.folder, {});
    ASSERT_OK(data.status());
    ReplicaEngine replica(data->get(), {});
    const auto from = source_->Join(kReplica, replica.received());
    ASSERT_OK(from.status());
    replica.Connected();
    auto reader = BinlogReader::At(&data_->store(), *from);
    ASSERT_OK(reader.status());
    for (;;) {
      const auto piece = reader->Next(source_->status().synced, 300);
      ASSERT_OK(piece.status());
      if (piece->bytes.empty()) break;
      const auto ack = replica.Receive(piece->bytes);
      ASSERT_OK(ack.status());
      if (ack->has_value()) {
        ASSERT_OK(source_->Acked(kReplica, **ack));
      }
    }
    replica.Stop(/*apply_all=*/true);
    ASSERT_OK(replica.status().broken);
    source_->Leave(kReplica);
  }

  testing::TemporaryFolder folder_;
  compute::WriteLock write_lock_;
  std::unique_ptr<LocalData> data_;
  std::unique_ptr<SourceEngine> source_;
  std::unique_ptr<sql::SqlExecutor> executor_;
};

}  // namespace sextant::binlog
