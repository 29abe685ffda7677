// A database in memory that stands in for a volume: every commit of it can be read at its LSN.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "client/extension/page_source.h"
#include "client/extension/sqlite.h"
#include "common/run/thread.h"
#include "sql/sqlite/page_one.h"

namespace sextant::extension {

class FakeSource final : public PageSource {
 public:
  static constexpr uint32_t kPageBytes = 4096;

  FakeSource() { EXPECT_EQ(sqlite3_open(":memory:", &db_), SQLITE_OK); }
  ~FakeSource() override { sqlite3_close(db_); }

  // Each call is a commit, 10 LSNs after the one before.
  void Commit(const std::string& sql) {
    char* error = nullptr;
    EXPECT_EQ(sqlite3_exec(db_, sql.c_str(), nullptr, nullptr, &error), SQLITE_OK) << error;
    sqlite3_int64 bytes = 0;
    unsigned char* const image = sqlite3_serialize(db_, "main", &bytes, 0);
    std::string copy(reinterpret_cast<char*>(image), static_cast<size_t>(bytes));
    sqlite3_free(image);
    sql::ZeroChangeCounter(copy.data());  // as the cluster stores it
    std::lock_guard lock(mutex_);
    newest_ += 10;
    shown_ = newest_.load();
    states_[newest_] = std::move(copy);
  }

  // A node that lags shows no more than this.
  void Show(uint64_t lsn) { shown_ = lsn; }
  // What is older is no longer kept, but for holds.
  void ForgetBelow(uint64_t lsn) { kept_from_ = lsn; }
  void FailReads(const absl::Status& status) {
    std::lock_guard lock(mutex_);
    error_ = status;
  }
  uint64_t newest() const { return newest_; }
  // How many pages were asked for one by one, and in how many ranges others.
  int reads() const { return reads_; }
  int ranges() const { return ranges_; }
  int holds() const { return holds_; }

  absl::StatusOr<client::Page> ReadNewest(uint64_t page) override { return ReadAt(page, shown_); }
  absl::StatusOr<client::Page> ReadAt(uint64_t page, uint64_t read_point) override {
    ++reads_;
    return Find(page, read_point);
  }
  absl::Status ReadMany(const std::vector<uint64_t>& pages, uint64_t read_point,
                        const Take& take) override {
    ++ranges_;
    for (const uint64_t page : pages) {
      absl::StatusOr<client::Page> found = Find(page, read_point);
      if (!found.ok()) return found.status();
      take(page, *std::move(found));
    }
    return absl::OkStatus();
  }
  absl::StatusOr<std::unique_ptr<client::ReadPoint>> Hold(const client::Moment& moment) override {
    const uint64_t at = moment.lsn.value_or(shown_);
    if (at < kept_from_) return absl::OutOfRangeError("snapshot too old");
    return std::make_unique<Held>(this, at);
  }

 private:
  class Held final : public client::ReadPoint {
   public:
    Held(FakeSource* source, uint64_t lsn) : source_(*source), lsn_(lsn) { ++source_.holds_; }
    ~Held() override { --source_.holds_; }
    uint64_t lsn() const override { return lsn_; }
    absl::Status status() const override { return absl::OkStatus(); }

   private:
    FakeSource& source_;
    const uint64_t lsn_;
  };

  absl::StatusOr<client::Page> Find(uint64_t page, uint64_t read_point) {
    std::lock_guard lock(mutex_);
    if (!error_.ok()) return error_;
    if (read_point > shown_) return absl::OutOfRangeError("the node has not reached that LSN yet");
    if (read_point < kept_from_ && holds_ == 0) return absl::OutOfRangeError("snapshot too old");
    const auto state = std::prev(states_.upper_bound(read_point));
    const size_t offset = page * kPageBytes;
    std::string bytes = offset < state->second.size() ? state->second.substr(offset, kPageBytes)
                                                      : std::string(kPageBytes, '\0');
    return client::Page{std::move(bytes), state->first, read_point};
  }

  sqlite3* db_ = nullptr;
  std::atomic<uint64_t> newest_{0}, shown_{0}, kept_from_{0};
  std::atomic<int> reads_{0}, ranges_{0}, holds_{0};
  std::mutex mutex_;  // of what follows
  std::map<uint64_t, std::string> states_{{0, std::string()}};
  absl::Status error_;
};

}  // namespace sextant::extension
