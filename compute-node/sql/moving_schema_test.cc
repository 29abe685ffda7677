// Statements on virtual tables while others change the schema. SQLite opens such a table by reading
// its parts, and gives up where it finds the schema changed twice meanwhile.
#include <gtest/gtest.h>

#include <atomic>

#include "common/base/text.h"
#include "compute-node/sql/executor.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"

namespace sextant::sql {
namespace {

// Whenever somebody has begun to read, the schema changes behind them, as often as asked for.
class MovingVolume : public MemoryVolume {
 public:
  absl::StatusOr<std::unique_ptr<compute::ReadView>> OpenView(Lsn read_point) override {
    auto view = MemoryVolume::OpenView(read_point);
    if (changes_left_ > 0 && !is_changing_.exchange(true)) {
      --changes_left_;
      has_other_ = !has_other_;
      const Answer answer = writer_->Run(has_other_ ? "CREATE TABLE other(a)" : "DROP TABLE other");
      EXPECT_TRUE(answer.ok()) << answer.message();
      is_changing_ = false;
    }
    return view;
  }
  void ChangeFor(SqlClient* writer, int times) {
    writer_ = writer;
    changes_left_ = times;
  }

 private:
  SqlClient* writer_ = nullptr;
  std::atomic<int> changes_left_ = 0;
  std::atomic<bool> is_changing_ = false;
  bool has_other_ = false;
};

TEST(MovingSchemaTest, AVirtualTableIsOpenedAllTheSame) {
  MovingVolume volume;
  compute::WriteLock write_lock;
  SqlExecutor executor(&volume, &write_lock, SqlOptions{.threads = 3});
  {
    SqlClient writer(executor), reader(executor);
    ASSERT_TRUE(writer.Run("CREATE VIRTUAL TABLE word USING fts5(text)").ok());
    ASSERT_TRUE(writer.Run("INSERT INTO word VALUES('lighthouse')").ok());
    const std::string known = "SELECT text FROM word WHERE word MATCH 'lighthouse'";
    EXPECT_EQ(reader.Run(known).rows(), "lighthouse;");
    // SQLite looks 50 times in each of its two attempts.
    for (const int changes : {1, 3, 60, 120, 600}) {
      for (const std::string& sql : {known, Text(known, " LIMIT ", changes)}) {
        volume.ChangeFor(&writer, changes);
        const Answer answer = reader.Run(sql);
        EXPECT_EQ(answer.rows(), "lighthouse;") << changes << " changes: " << answer.message();
      }
    }
    volume.ChangeFor(&writer, 0);
  }
  executor.Stop();
}

}  // namespace
}  // namespace sextant::sql
