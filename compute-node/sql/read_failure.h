// ReadFailure: the read of a page that has failed on one connection, or has missed the cache.
//
// SQLite rolls the transaction back at a failed read. It does so even in a query whose failure it
// ignores, or that a virtual table tries again. So within a Scope, all later reads and commits
// fail too, and whatever SQLite then reports counts as the failure of that read.
//
// Thread-safety: none; it belongs to one connection.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "common/base/ids.h"

namespace sextant::sql {

// The code by which SQLite hears of a read that has failed for this reason.
int ReadErrorCode(const absl::Status& why);
// Whether a code of SQLite comes from its file, and so tells nothing of the data.
bool IsFileFailure(int sqlite_code);

class ReadFailure {
 public:
  // The outermost scope begins without a failure.
  class Scope {
   public:
    explicit Scope(ReadFailure& failure) : failure_(failure) {
      if (failure_.scopes_ == 0) failure_.Clear();
      ++failure_.scopes_;
    }
    ~Scope() { --failure_.scopes_; }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    ReadFailure& failure_;
  };

  // `choose` may replace the code that SQLite gets for a failed read.
  void SetChoiceOfCode(std::function<int(int)> choose) { choose_code_ = std::move(choose); }

  // Returns the code for SQLite.
  int Fail(absl::Status why);
  // The page is not in memory, and the request will run again once it is. Returns the read's error.
  absl::Status NoteMiss(PageNo page);
  // The first page that was missed.
  std::optional<PageNo> missed() const { return missed_; }

  // Before each read and commit. Returns the code with which that must fail, or 0.
  int Check() { return scopes_ > 0 && !why_.ok() ? Fail(why_) : 0; }
  // The code with which work has really ended, if SQLite has reported `sqlite_code` for it.
  int Explain(int sqlite_code) const;
  // Why the read has failed, or OK. Outside a scope, this also forgets it.
  absl::Status Take();

 private:
  void Clear();

  int scopes_ = 0;
  absl::Status why_;
  std::optional<PageNo> missed_;
  std::function<int(int)> choose_code_ = std::identity();
};

}  // namespace sextant::sql
