// ArchiverTest: a volume in this process with SQL, an archiver, and a target that can fail.
#pragma once

#include <gmock/gmock.h>
#include <sqlite3.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <memory>
#include <string>

#include "backup/files/sqlite_check.h"
#include "backup/restore/replay.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "compute-node/archiver/archiver.h"
#include "compute-node/sql/executor.h"
#include "tests/support/await.h"
#include "tests/support/embedded/embedded_cluster.h"
#include "tests/support/embedded/embedded_testing.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::backup {

// What all targets of a test share: after so many calls that change something, none succeeds any
// more, as if the process had been killed. The last one may have done its work.
struct Faults {
  std::atomic<int> calls_left{1 << 30};
  std::atomic<bool> is_done_first{false};
  std::atomic<bool> is_gone{false};
  std::atomic<bool> is_full{false};  // until something is deleted
};

class FaultyTarget final : public Target {
 public:
  FaultyTarget(const std::string& folder, std::shared_ptr<Faults> faults)
      : target_(*OpenTarget(folder)), faults_(std::move(faults)) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    if (faults_->is_full) return absl::ResourceExhaustedError("the target is full");
    return Change([&] { return target_->Put(name, bytes); });
  }
  absl::Status Delete(const std::string& name) override {
    faults_->is_full = false;
    return Change([&] { return target_->Delete(name); });
  }
  absl::StatusOr<std::string> Get(const std::string& name) override {
    if (faults_->is_gone) return Gone();
    return target_->Get(name);
  }
  absl::StatusOr<std::vector<StoredObject>> List(const std::string& prefix) override {
    if (faults_->is_gone) return Gone();
    return target_->List(prefix);
  }
  absl::StatusOr<uint64_t> Identify(bool may_create) override {
    if (faults_->is_gone) return Gone();
    return target_->Identify(may_create);
  }
  std::string PathOf(const std::string& name) const override { return target_->PathOf(name); }
  std::string ScratchPath(const std::string& name) const override {
    return target_->ScratchPath(name);
  }

 private:
  static absl::Status Gone() { return absl::UnavailableError("the target is gone"); }
  template <typename Call>
  absl::Status Change(const Call& call) {
    const int left = --faults_->calls_left;
    if (left < 0) faults_->is_gone = true;
    if (left == -1 && faults_->is_done_first) call().IgnoreError();
    return faults_->is_gone ? Gone() : call();
  }

  const std::shared_ptr<Target> target_;
  const std::shared_ptr<Faults> faults_;
};

class ArchiverTest : public ::testing::Test {
 protected:
  explicit ArchiverTest(embedded::EmbeddedOptions options = {}) {
    // The setting lies on the page of byte 2^30.
    options.geometry = {.page_bytes = 4096, .pages_per_pg = 1 << 19, .pg_count = 1};
    cluster_ = *embedded::EmbeddedCluster::Create(std::move(options));
    EXPECT_OK(cluster_->StartNodes());
    StartWriter();
    EXPECT_OK(Set(ArchiveSetting{.to = root_, .keep = absl::Hours(1)}));
    EXPECT_EQ(Sql("CREATE TABLE t(client, n, filler)"), "");
  }
  ~ArchiverTest() override {
    StopArchiver();
    StopSql();
  }

  compute::WriterVolume& volume() { return cluster_->writer(); }

  void StartWriter() {
    EXPECT_OK(cluster_->StartWriter(embedded::kLong));
    executor_ =
        std::make_unique<sql::SqlExecutor>(&volume(), &cluster_->write_lock(), sql::SqlOptions());
  }
  void StopSql() {
    if (executor_ != nullptr) volume().Shutdown();
    executor_ = nullptr;
  }
  // As after a crash: nothing is flushed.
  void RestartWriter() {
    archiver_ = nullptr;
    // A call to the target that was given up goes on by itself, which a crash would have ended.
    EXPECT_TRUE(testing::Await([&] { return faults_.use_count() == 1; }));
    StopSql();
    cluster_->KillWriter();
    StartWriter();
  }

  absl::Status Set(const std::optional<ArchiveSetting>& setting) {
    const auto guard = cluster_->write_lock().AcquireBlocking(embedded::kLong);
    const PageNo page = SettingPage(4096);
    auto base = volume().ReadPage(**volume().OpenView(volume().head()), page);
    if (!base.ok()) return base.status();
    const Lineage lineage = DecodeLineage(volume().volume(), (*base)->bytes);
    return volume()
        .Append({{page, *base, *EncodeSetting(volume().volume(), setting, 4096, lineage)}})
        .status();
  }

  void StartArchiver() {
    ArchiverOptions options{.interval = absl::Milliseconds(10),
                            .check_interval = absl::Milliseconds(100)};
    options.open_target = [this](const std::string& to) {
      return std::make_shared<FaultyTarget>(to, faults_);
    };
    archiver_ = std::make_unique<Archiver>(&volume(), &cluster_->write_lock(), std::move(options));
  }
  void StopArchiver() {
    if (archiver_ != nullptr) archiver_->Finish(embedded::kLong);
    archiver_ = nullptr;
  }

  // The error, or "". Notes the commit.
  std::string Sql(const std::string& sql) {
    sql::Response response;
    std::promise<void> done;
    executor_->Batch(sql::MakeRequest({sql}), [&](sql::Response answer) {
      response = std::move(answer);
      done.set_value();
    });
    done.get_future().wait();
    if (response.error) return response.error->message;
    last_ = response.position;
    return "";
  }

  std::unique_ptr<Archive> OpenArchive(const std::string& key_file = "") {
    return *Archive::Open(*OpenTarget(root_), *Sealer::Make(key_file), volume().volume());
  }
  bool IsArchived(Lsn lsn) { return archiver_->status().progress.lsn >= lsn; }
  bool HasVerified(size_t count) {
    const ArchiveCatalog catalog = OpenArchive()->catalog();
    return std::ranges::count_if(catalog.snapshots, &Snapshot::is_verified) >=
           static_cast<ptrdiff_t>(count);
  }

  // The answer of the database as of the moment, or the error.
  std::string Ask(const RestorePoint& moment, const std::string& query,
                  const std::string& key = "") {
    const std::string path = folder_.path() + "/restored.db";
    auto file = *file::AtomicFile::Create(path, file::Existing::kReplace);
    const auto restored = RestoreDatabase(OpenArchive(key).get(), moment, file.partial(), {});
    if (!restored.ok()) return std::string(restored.status().message());
    EXPECT_OK(file.Commit());
    EXPECT_EQ(FaultOfDatabase(path), "");
    sqlite3* database = nullptr;
    EXPECT_EQ(sqlite3_open(path.c_str(), &database), SQLITE_OK);
    std::string answer;
    const auto take = [](void* to, int count, char** values, char**) {
      for (int i = 0; i < count; ++i) {
        *static_cast<std::string*>(to) += Text(i > 0 ? "|" : "", values[i] ? values[i] : "NULL");
      }
      *static_cast<std::string*>(to) += ";";
      return 0;
    };
    EXPECT_EQ(sqlite3_exec(database, query.c_str(), take, &answer, nullptr), SQLITE_OK)
        << sqlite3_errmsg(database);
    sqlite3_close(database);
    return answer;
  }

  testing::TemporaryFolder folder_;
  const std::string root_ = folder_.path() + "/archive";
  const std::shared_ptr<Faults> faults_ = std::make_shared<Faults>();  // every target shares it
  std::unique_ptr<embedded::EmbeddedCluster> cluster_;
  std::unique_ptr<sql::SqlExecutor> executor_;
  std::unique_ptr<Archiver> archiver_;
  Lsn last_;
};

}  // namespace sextant::backup
