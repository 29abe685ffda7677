// Random SQL, captured and replayed: after every transaction the source is what SQLite alone makes
// of the same statements, and the copy is what the source is, bit for bit; and undone again, the
// copy is what it was.
//
// SEXTANT_SEEDS=first-last plays others.
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>

#include "tests/support/binlog/captured_database.h"
#include "tests/support/binlog/random_statements.h"
#include "tests/support/status_matchers.h"

namespace sextant::binlog {
namespace {

constexpr int kSteps = 80;

class RandomDay {
 public:
  explicit RandomDay(uint64_t seed) : random_(seed) {
    EXPECT_EQ(source_.Run(RandomStatements::Schema()), "");
    EXPECT_EQ(plain_.Run(RandomStatements::Schema()), "");
  }
  void Step() {
    sql_ = random_.Next();
    const std::string error = source_.Run(sql_);
    successes_ += error.empty() ? 1 : 0;
    ASSERT_EQ(error.empty(), plain_.Run(sql_).empty()) << sql_ << ": " << error;
    for (const std::string& bytes : source_.TakeTransactions()) {
      ASSERT_NO_FATAL_FAILURE(Replay(bytes));
      ++transactions_;
    }
    ASSERT_EQ(sqlite3_get_autocommit(source_.db()), sqlite3_get_autocommit(plain_.db())) << sql_;
    for (const auto count : {sqlite3_changes64, sqlite3_last_insert_rowid}) {
      ASSERT_EQ(count(source_.db()), count(plain_.db())) << sql_;
    }
    if (sqlite3_get_autocommit(source_.db()) == 0) return;
    const std::string digest = DatabaseDigest(source_.db());
    ASSERT_EQ(digest, plain_.Digest(source_.db())) << sql_ << ": " << error;
    ASSERT_EQ(digest, DatabaseDigest(copy_.db())) << sql_ << ": " << error;
  }
  int successes() const { return successes_; }
  int transactions() const { return transactions_; }

 private:
  // There, back, and there again.
  void Replay(const std::string& bytes) {
    const std::string before = DatabaseDigest(copy_.db());
    ASSERT_OK(copy_.Apply(bytes)) << sql_;
    const absl::Status undone = copy_.Undo(bytes);
    if (absl::IsFailedPrecondition(undone)) return;  // a change of the schema
    ASSERT_OK(undone) << sql_;
    ASSERT_EQ(DatabaseDigest(copy_.db()), before) << sql_;
    ASSERT_OK(copy_.Apply(bytes)) << sql_;
  }

  RandomStatements random_;
  CapturedDatabase source_;
  PlainDatabase plain_;
  ReplayedDatabase copy_;
  std::string sql_;
  int successes_ = 0, transactions_ = 0;
};

TEST(CaptureRandomTest, SourceCopyAndSqliteAreEqual) {
  unsigned first = 1, last = 100;
  if (const char* text = std::getenv("SEXTANT_SEEDS"); text != nullptr) {
    ASSERT_EQ(std::sscanf(text, "%u-%u", &first, &last), 2) << text;
  }
  int successes = 0, transactions = 0;
  for (unsigned seed = first; seed <= last; ++seed) {
    RandomDay day(seed);
    for (int step = 0; step < kSteps; ++step) {
      day.Step();
      ASSERT_FALSE(HasFatalFailure()) << "seed " << seed << ", step " << step;
    }
    successes += day.successes();
    transactions += day.transactions();
  }
  const int days = static_cast<int>(last - first + 1);
  EXPECT_GT(successes, days * kSteps / 3);
  EXPECT_GT(transactions, days * 5);
}

}  // namespace
}  // namespace sextant::binlog
