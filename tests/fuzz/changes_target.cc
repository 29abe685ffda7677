// Fuzzes the derivation of row changes: a commit on a damaged database gives rows or an error, and
// always ends. The first byte chooses the database and the commit. Each five bytes that follow
// change one byte: before or after the commit, the page, two for the offset, and the value.
#include "common/base/check.h"
#include "sql/changes/deriver.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/support/file_history.h"

namespace sextant::fuzz {
namespace {

constexpr uint32_t kPageBytes = 512;

struct Pages final : changes::PageView {
  absl::StatusOr<changes::PageBytes> Read(PageNo page) override {
    if (page.value() < all.size()) return all[page.value()];
    return std::make_shared<const std::string>(kPageBytes, '\0');
  }
  std::vector<changes::PageBytes> all;
};

// Pairs of consecutive states.
std::vector<std::pair<Pages, Pages>> MakeSteps() {
  std::vector<std::pair<Pages, Pages>> steps;
  for (const std::string auto_vacuum : {"0", "1"}) {
    testing::FileHistory history(kPageBytes);
    Pages before;
    history.Execute("PRAGMA auto_vacuum = " + auto_vacuum);
    for (
        const char* sql : {
            R"(CREATE TABLE a(id INTEGER PRIMARY KEY, v); CREATE TABLE c(k TEXT PRIMARY KEY, v REAL);
                CREATE TABLE b(v, k, PRIMARY KEY(k)) WITHOUT ROWID;
                WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 30)
                INSERT INTO a SELECT i, printf('%.*c', iif(i % 10, 40, 1200), 'x') FROM n;
                INSERT INTO b SELECT v, id FROM a; INSERT INTO c SELECT id, id FROM a)",
            "UPDATE a SET v = upper(v); UPDATE b SET v = upper(v); REPLACE INTO c VALUES(7, 0.5)",
            "ALTER TABLE a ADD w DEFAULT 1; ALTER TABLE c DROP v; DELETE FROM b WHERE k % 2",
            "DROP TABLE c; ALTER TABLE b RENAME TO d; VACUUM"}) {
      history.Run(sql);
      Pages after;
      for (uint64_t page = 0; page < history.page_count(); ++page) {
        after.all.push_back(*history.Read(history.lsn(), PageNo(page)));
      }
      steps.emplace_back(std::exchange(before, after), after);
    }
  }
  return steps;
}

void Run(FuzzInput input) {
  static const std::vector<std::pair<Pages, Pages>> steps = MakeSteps();
  auto [before, after] = steps[input.Byte() % steps.size()];
  bool is_damaged = false;
  for (; !input.AtEnd(); is_damaged = true) {
    Pages& pages = input.Flag() || before.all.empty() ? after : before;
    changes::PageBytes& page = pages.all[input.Byte() % pages.all.size()];
    std::string bytes = *page;
    const size_t high = input.Flag() ? 256 : 0;
    const size_t offset = high + input.Byte();
    bytes[offset] = static_cast<char>(input.Byte());
    page = std::make_shared<const std::string>(std::move(bytes));
  }
  std::vector<PageNo> changed;
  for (PageNo page; page.value() < after.all.size(); page = page.Next()) {
    if (**before.Read(page) != **after.Read(page)) changed.push_back(page);
  }
  testing::CountingSink sink;
  const auto deriver = changes::Deriver::Open(before);
  const absl::Status status =
      deriver.ok() ? (*deriver)->Step(before, after, changed, sink) : deriver.status();
  const bool is_refused = absl::IsDataLoss(status) || absl::IsFailedPrecondition(status) ||
                          absl::IsUnimplemented(status);
  SEXTANT_CHECK(status.ok() || (is_damaged && is_refused)) << status;
}

}  // namespace
}  // namespace sextant::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  sextant::fuzz::Run({data, size});
  return 0;
}
