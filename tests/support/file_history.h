// FileHistory: a SQLite file whose commits become redo, as on a volume. For tests and benchmarks of
// sql/changes.
#pragma once

#include <sqlite3.h>

#include <fstream>
#include <string>
#include <vector>

#include "common/base/check.h"
#include "common/page/delta.h"
#include "sql/changes/redo_follower.h"
#include "sql/sqlite/collations.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {

class FileHistory final : public changes::PageSource {
 public:
  struct Commit {
    Lsn lsn;
    std::vector<page::PageChange> changes;

    std::vector<changes::PageRedo> redo() const {
      std::vector<changes::PageRedo> records;
      records.reserve(changes.size());
      for (const page::PageChange& c : changes) {
        records.push_back({c.page, c.is_full_image, c.payload, c.base_lsn == Lsn()});
      }
      return records;
    }
  };

  explicit FileHistory(uint32_t page_bytes) : page_bytes_(page_bytes) {
    SEXTANT_CHECK(sqlite3_open(path().c_str(), &db_) == SQLITE_OK);
    sql::DefineCollations(db_);
    SEXTANT_CHECK(Execute("PRAGMA page_size = " + std::to_string(page_bytes) +
                          "; PRAGMA synchronous = OFF; PRAGMA secure_delete = OFF;"
                          "PRAGMA journal_mode = MEMORY"));
  }
  ~FileHistory() override { sqlite3_close(db_); }
  FileHistory(const FileHistory&) = delete;
  FileHistory& operator=(const FileHistory&) = delete;

  sqlite3* db() const { return db_; }
  Lsn lsn() const { return lsn_; }
  uint32_t page_bytes() const { return page_bytes_; }
  uint64_t page_count() const { return versions_.size(); }
  uint64_t reads() const { return reads_; }

  bool Execute(const std::string& sql) {
    return sqlite3_exec(db_, sql.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK;
  }
  // What has changed in the file since the last call, as one commit.
  Commit Seal() {
    Commit commit{.lsn = lsn_ = lsn_.Next()};
    std::ifstream file(path(), std::ios::binary);
    std::string bytes(page_bytes_, '\0');
    for (size_t page = 0; file.read(bytes.data(), page_bytes_); ++page) {
      if (page == versions_.size()) versions_.emplace_back();
      const Version base = versions_[page].empty() ? Blank() : versions_[page].back();
      if (*base.bytes == bytes) continue;
      page::Diff diff = page::DiffPages(*base.bytes, bytes);
      commit.changes.push_back(
          {PageNo(page), base.lsn, diff.is_full_image, std::move(diff.payload)});
      versions_[page].push_back({lsn_, std::make_shared<const std::string>(bytes)});
    }
    return commit;
  }
  Commit Run(const std::string& sql) {
    SEXTANT_CHECK(Execute(sql)) << sqlite3_errmsg(db_) << " in " << sql;
    return Seal();
  }

  absl::StatusOr<changes::PageBytes> Read(Lsn read_point, PageNo page) override {
    ++reads_;
    if (page.value() >= versions_.size()) return Blank().bytes;
    const std::vector<Version>& versions = versions_[page.value()];
    for (auto it = versions.rbegin(); it != versions.rend(); ++it) {
      if (it->lsn <= read_point) return it->bytes;
    }
    return Blank().bytes;
  }

 private:
  struct Version {
    Lsn lsn;
    changes::PageBytes bytes;
  };
  Version Blank() const { return {Lsn(), std::make_shared<const std::string>(page_bytes_, '\0')}; }
  std::string path() const { return folder_.path() + "/db"; }

  const uint32_t page_bytes_;
  TemporaryFolder folder_;
  sqlite3* db_ = nullptr;
  Lsn lsn_;
  std::vector<std::vector<Version>> versions_;  // by page
  uint64_t reads_ = 0;
};

// Counts what it is told.
struct CountingSink final : changes::ChangeSink {
  absl::Status OnSchema(changes::SchemaChange) override { return absl::OkStatus(); }
  absl::Status OnRow(changes::RowChange) override {
    ++rows;
    return absl::OkStatus();
  }
  uint64_t rows = 0;
};

}  // namespace sextant::testing
