// Record logs on pages in memory: their rules one by one, and random histories against a model.
#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/prng.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/page/scratch.h"
#include "compute-node/records/catalog.h"
#include "compute-node/records/reclaim.h"
#include "compute-node/records/retention.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace sextant::records {
namespace {

using absl::StatusCode;
using ::testing::ElementsAre;
using testing::StatusIs;
using Records = std::vector<std::string>;

// As the writer's cache, it may lack a page, and has it when the change runs again.
class MemoryLogs : public PageSource {
 public:
  explicit MemoryLogs(uint32_t page_bytes = 4096)
      : zeros_(std::make_shared<page::PageImage>(
            page::PageImage{Lsn(), std::string(page_bytes, '\0')})) {
    std::string header = zeros_->bytes;
    raw::MarkAsRaw(&header);
    Put(raw::kHeaderPage, header);
  }

  absl::StatusOr<PageRef> Get(PageNo page) override {
    if (misses_pages && !fetched_.contains(page)) {
      missing_.push_back(page);
      return absl::UnavailableError("missing");
    }
    ++reads;
    const auto found = pages_.find(page);
    return found == pages_.end() ? zeros_ : found->second;
  }
  void Prefetch(const std::vector<PageNo>&) override {}

  absl::Status Change(const std::function<absl::Status(LogSpace*)>& change) {
    for (fetched_.clear();; missing_.clear()) {
      absl::StatusOr<LogSpace> space = LogSpace::Open(this);
      const absl::Status status = space.ok() ? change(&*space) : space.status();
      fetched_.insert(missing_.begin(), missing_.end());
      if (!missing_.empty()) continue;
      RETURN_IF_ERROR(status);
      for (const LogSpace::Change& page : std::move(*space).TakeChanges())
        Put(page.page, page.after);
      return status;
    }
  }
  absl::Status With(const std::string& name, const std::function<absl::Status(RecordLog*)>& use) {
    return Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(RecordLog log, FindLog(space, name));
      return use(&log);
    });
  }

  uint64_t Open(const std::string& name, uint64_t epoch = 1) {
    uint64_t term = 0;
    EXPECT_OK(Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(const RecordLog log, OpenLog(space, name, {volume, VolumeEpoch(epoch)}));
      term = log.head().term;
      return absl::OkStatus();
    }));
    return term;
  }
  absl::StatusOr<uint64_t> Join(const std::string& name) {
    const uint64_t random = prng_.Next();
    uint64_t id = 0;
    RETURN_IF_ERROR(Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(id, JoinLog(space, name, {volume, VolumeEpoch(1)}, random));
      return absl::OkStatus();
    }));
    return id;
  }
  absl::Status Append(const std::string& name, AppendRequest request, const Records& records) {
    const std::vector<std::string_view> views(records.begin(), records.end());
    request.records = views;
    return With(name, [&](RecordLog* log) { return log->Append(request).status(); });
  }
  absl::Status Trim(const std::string& name, uint64_t before, bool force = false) {
    return With(name, [&](RecordLog* log) { return log->Trim(before, force); });
  }
  absl::Status SetCursor(const std::string& name, const std::string& cursor,
                         std::optional<uint64_t> position) {
    return With(name, [&](RecordLog* log) { return log->SetCursor(cursor, position); });
  }
  absl::Status Limit(const std::string& name, Retention retention, int64_t now_us = 0) {
    return Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(RecordLog log, FindLog(space, name));
      return SetRetention(space, &log, retention, now_us);
    });
  }
  // Returns the start, and the cursor that holds the log.
  std::string RetainAt(const std::string& name, int64_t now_us) {
    std::string result;
    EXPECT_OK(Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(RecordLog log, FindLog(space, name));
      RETURN_IF_ERROR(Retain(space, &log, now_us));
      ASSIGN_OR_RETURN(const DueTrim due, FindDueTrim(space, log, now_us));
      result = Text(log.head().start.position, due.held_by);
      return absl::OkStatus();
    }));
    return result;
  }
  absl::Status Delete(const std::string& name) {
    return Change([&](LogSpace* space) { return DeleteLog(space, name); });
  }
  absl::StatusOr<Records> Read(const std::string& name, uint64_t from, size_t most = SIZE_MAX) {
    Records records;
    const bool did_miss = std::exchange(misses_pages, false);
    const absl::Status status = With(name, [&](RecordLog* log) -> absl::Status {
      ASSIGN_OR_RETURN(RecordReader reader, log->ReadFrom(from));
      while (reader.mark().position < log->head().end.position && records.size() < most) {
        RETURN_IF_ERROR(reader.Next(&records.emplace_back()));
      }
      return absl::OkStatus();
    });
    misses_pages = did_miss;
    RETURN_IF_ERROR(status);
    return records;
  }
  // Only for questions, with pages that are not missed.
  RecordLog Find(const std::string& name) {
    return *FindLog(&space_.emplace(*LogSpace::Open(this)), name);
  }
  bool ReclaimOnce() {
    bool has_worked = false;
    EXPECT_OK(Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(has_worked, Reclaim(space));
      return absl::OkStatus();
    }));
    return has_worked;
  }
  void ReclaimAll() {
    while (ReclaimOnce()) {
    }
  }
  // Those that are not on the list of free ones.
  uint64_t CountUsedExtents() {
    misses_pages = false;
    LogSpace space = *LogSpace::Open(this);
    const Directory directory = *space.LoadDirectory();
    uint64_t used = directory.last_extent.value();
    for (Extent free = directory.first_free; free != kNoExtent; --used) {
      free = *space.Load<Extent>(AddressOf(free));
    }
    return used;
  }
  uint64_t stored_bytes() const { return pages_.size() * zeros_->bytes.size(); }

  VolumeId volume{7};
  bool misses_pages = false;
  uint64_t reads = 0;

 private:
  void Put(PageNo page, const std::string& bytes) {
    pages_.erase(page);
    if (page::IsBlank(bytes)) return;
    pages_[page] = std::make_shared<page::PageImage>(page::PageImage{Lsn(1), bytes});
  }

  const PageRef zeros_;
  std::map<PageNo, PageRef> pages_;
  std::set<PageNo> fetched_;
  std::vector<PageNo> missing_;
  std::optional<LogSpace> space_;
  Prng prng_{1};
};

class RecordLogTest : public ::testing::Test {
 protected:
  MemoryLogs logs_;
  const uint64_t term_ = logs_.Open("a");
};

TEST_F(RecordLogTest, EqualAndEmptyRecordsAreAllKept) {
  ASSERT_OK(logs_.Append("a", {term_, 0}, {"x", "x", ""}));
  ASSERT_OK(logs_.Append("a", {term_, 3}, {"x"}));
  EXPECT_THAT(*logs_.Read("a", 0), ElementsAre("x", "x", "", "x"));
}

TEST_F(RecordLogTest, AnAppendBehindAGapIsRefused) {
  EXPECT_THAT(logs_.Append("a", {term_, 1}, {"second"}), StatusIs(StatusCode::kOutOfRange));
  EXPECT_THAT(*logs_.Read("a", 0), ElementsAre());
}

TEST_F(RecordLogTest, OnlyTheSameRecordsOfTheSameTermAreARepetition) {
  ASSERT_OK(logs_.Append("a", {term_, 0}, {"one", "two"}));
  EXPECT_OK(logs_.Append("a", {term_, 0}, {"one", "two"}));
  EXPECT_THAT(logs_.Append("a", {term_, 1}, {"other", "three"}),
              StatusIs(StatusCode::kAlreadyExists));
  EXPECT_THAT(
      logs_.Append("a", {.term = term_, .position = 1, .has_edits = true}, {"two", "three"}),
      StatusIs(StatusCode::kAlreadyExists));
  EXPECT_OK(logs_.Append("a", {term_, 1}, {"two", "three"}));
  ASSERT_OK(logs_.Trim("a", 2));
  EXPECT_OK(logs_.Append("a", {term_, 0}, {"one"}));
  EXPECT_THAT(logs_.Append("a", {logs_.Open("a"), 2}, {"three"}),
              StatusIs(StatusCode::kAlreadyExists));
  EXPECT_THAT(*logs_.Read("a", 2), ElementsAre("three"));
}

TEST_F(RecordLogTest, OpeningFencesEarlierTermsAlsoThoseOfADeletedLog) {
  const uint64_t second = logs_.Open("a");
  EXPECT_THAT(logs_.Append("a", {term_, 0}, {"late"}), StatusIs(StatusCode::kPermissionDenied));
  ASSERT_OK(logs_.Delete("a"));
  EXPECT_THAT(logs_.Append("a", {second, 0}, {"late"}), StatusIs(StatusCode::kNotFound));
  EXPECT_GT(logs_.Open("a"), second);
  EXPECT_THAT(logs_.Append("a", {second, 0}, {"late"}), StatusIs(StatusCode::kPermissionDenied));
}

TEST_F(RecordLogTest, ALaterEpochGivesOutNoTermThatItMayHaveLost) {
  MemoryLogs mirror;
  EXPECT_GT(mirror.Open("a", /*epoch=*/2), logs_.Open("a", /*epoch=*/1));
}

TEST_F(RecordLogTest, AConditionalOpenReplacesOnlyItsTermAndMayBeRepeated) {
  uint64_t term = 0;
  const auto open = [&](const std::string& name, OpenCondition condition) {
    return logs_.Change([&](LogSpace* space) -> absl::Status {
      ASSIGN_OR_RETURN(const RecordLog log,
                       OpenLogIf(space, name, {logs_.volume, VolumeEpoch(1)}, condition));
      term = log.head().term;
      return absl::OkStatus();
    });
  };
  EXPECT_THAT(open("a", {0, 51}), StatusIs(StatusCode::kAborted));
  ASSERT_OK(open("a", {term_, 51}));
  const uint64_t second = term;
  EXPECT_GT(second, term_);
  EXPECT_THAT(open("a", {term_, 52}), StatusIs(StatusCode::kAborted));
  ASSERT_OK(open("a", {term_, 51}));
  EXPECT_EQ(term, second);
  logs_.Open("a");
  EXPECT_THAT(open("a", {term_, 51}), StatusIs(StatusCode::kAborted));
  EXPECT_THAT(open("b", {second, 53}), StatusIs(StatusCode::kNotFound));
  EXPECT_OK(open("b", {0, 53}));
}

TEST_F(RecordLogTest, ARestoredVolumeRepeatsNoTerm) {
  MemoryLogs restored = logs_, again = logs_;
  restored.volume = VolumeId(8);
  again.volume = VolumeId(9);
  const uint64_t lost = logs_.Open("a", /*epoch=*/400'000), first = restored.Open("a");
  EXPECT_GT(first, lost);
  EXPECT_NE(again.Open("a"), first);
  MemoryLogs mirror = restored;
  EXPECT_GT(mirror.Open("a", /*epoch=*/2), restored.Open("a"));
  MemoryLogs from_empty_backup;
  from_empty_backup.volume = VolumeId(8);
  EXPECT_NE(from_empty_backup.Open("a"), term_);
}

TEST_F(RecordLogTest, AConsumerOfLostRecordsLearnsWhereTheHistoriesPart) {
  const auto append = [this](MemoryLogs* logs, uint64_t writer, const Records& records) {
    const uint64_t end = logs->Find("a").head().end.position;
    ASSERT_OK(logs->Append("a", {.term = term_, .position = end, .writer = writer}, records));
  };
  append(&logs_, 0, {"of release 0.4.0"});
  MemoryLogs oldest = logs_;
  append(&logs_, 11, {"common"});
  MemoryLogs promoted = logs_;
  append(&logs_, 11, {"lost"});
  append(&logs_, 12, {"lost after a failover"});
  const std::string token = logs_.Find("a").LoadHistory()->TokenAt(4);
  const auto divergence = [&token](MemoryLogs* logs, uint64_t position) {
    return *logs->Find("a").LoadHistory()->FindDivergence(token, position);
  };
  EXPECT_EQ(divergence(&promoted, 4), 2u);
  append(&promoted, 21, {"new", "new", "new"});
  EXPECT_EQ(divergence(&promoted, 4), 2u);
  EXPECT_EQ(divergence(&promoted, 3), 2u);
  EXPECT_EQ(divergence(&promoted, 2), std::nullopt);
  append(&oldest, 31, {"new", "new", "new"});
  EXPECT_EQ(divergence(&oldest, 4), 1u);
  for (uint64_t writer = 100; writer < 100 + kRuns + 3; ++writer) {
    append(&logs_, writer, {"after a plain failover"});
    ASSERT_EQ(divergence(&logs_, 4), std::nullopt) << writer;
  }
  EXPECT_THAT(logs_.Find("a").LoadHistory()->FindDivergence("x", 1).status(),
              StatusIs(StatusCode::kInvalidArgument));
}

TEST_F(RecordLogTest, EachProducersRecordsAreThereOnceAndInOrder) {
  logs_.misses_pages = true;
  const uint64_t x = *logs_.Join("s"), y = *logs_.Join("s");
  ASSERT_OK(logs_.Append("s", {x, 0}, {"x0", "x1"}));
  ASSERT_OK(logs_.Append("s", {y, 0}, {"y0"}));
  EXPECT_OK(logs_.Append("s", {x, 0}, {"x0"}));
  EXPECT_THAT(logs_.Append("s", {y, 2}, {"y2"}), StatusIs(StatusCode::kOutOfRange));
  EXPECT_THAT(logs_.Append("s", {.term = x, .position = 1, .has_edits = true}, {"x1", "x2"}),
              StatusIs(StatusCode::kAlreadyExists));
  EXPECT_OK(logs_.Append("s", {x, 1}, {"x1", "x2"}));
  EXPECT_THAT(*logs_.Read("s", 0), ElementsAre("x0", "x1", "y0", "x2"));
  ASSERT_OK(logs_.Trim("s", 4));
  EXPECT_OK(logs_.Append("s", {y, 0}, {"y0"}));
  EXPECT_THAT(*logs_.Read("s", 4), ElementsAre());
}

TEST_F(RecordLogTest, ALogHasALeaderOrProducers) {
  EXPECT_THAT(logs_.Join("a").status(), StatusIs(StatusCode::kAlreadyExists));
  ASSERT_OK(logs_.Join("s").status());
  EXPECT_THAT(logs_.Change([](LogSpace* space) { return OpenLog(space, "s", {}).status(); }),
              StatusIs(StatusCode::kAlreadyExists));
  EXPECT_THAT(logs_.Append("s", {logs_.Find("s").head().term, 0}, {"x"}),
              StatusIs(StatusCode::kPermissionDenied));
}

TEST_F(RecordLogTest, TheProducerThatWasIdleLongestIsForgottenAndRepeatsNothing) {
  const uint64_t busy = *logs_.Join("s"), idle = *logs_.Join("s");
  ASSERT_OK(logs_.Append("s", {idle, 0}, {"idle"}));
  for (uint64_t count = 2; count < kMaxProducers; ++count) ASSERT_OK(logs_.Join("s").status());
  ASSERT_OK(logs_.Append("s", {busy, 0}, {"busy"}));
  EXPECT_OK(logs_.Append("s", {idle, 0}, {"idle"}));
  const uint64_t newest = *logs_.Join("s");
  EXPECT_THAT(logs_.Append("s", {idle, 0}, {"idle"}), StatusIs(StatusCode::kPermissionDenied));
  EXPECT_OK(logs_.Append("s", {newest, 0}, {"newest"}));
  EXPECT_OK(logs_.Append("s", {busy, 1}, {"busy"}));
  EXPECT_THAT(*logs_.Read("s", 0), ElementsAre("idle", "busy", "newest", "busy"));
}

TEST_F(RecordLogTest, ACursorHoldsTheLogUnlessTheTrimIsForced) {
  ASSERT_OK(logs_.Append("a", {term_, 0}, {"0", "1", "2", "3"}));
  ASSERT_OK(logs_.SetCursor("a", "slow", 1));
  ASSERT_OK(logs_.SetCursor("a", "fast", 4));
  EXPECT_THAT(logs_.SetCursor("a", "fast", 5), StatusIs(StatusCode::kOutOfRange));
  EXPECT_THAT(logs_.Trim("a", 2), StatusIs(StatusCode::kAborted));
  ASSERT_OK(logs_.Append("a", {.term = term_, .position = 4, .trim_before = 5}, {"4"}));
  EXPECT_THAT(*logs_.Read("a", 1), ElementsAre("1", "2", "3", "4"));
  EXPECT_THAT(logs_.Read("a", 0).status(), StatusIs(StatusCode::kOutOfRange));
  ASSERT_OK(logs_.Trim("a", 2, /*force=*/true));
  EXPECT_OK(logs_.Trim("a", 3)) << "a cursor that has lost its records holds nothing";
  ASSERT_OK(logs_.SetCursor("a", "slow", std::nullopt));
  EXPECT_THAT(logs_.Trim("a", 5), StatusIs(StatusCode::kAborted));
  EXPECT_THAT(logs_.Trim("a", 6, /*force=*/true), StatusIs(StatusCode::kOutOfRange));
}

TEST_F(RecordLogTest, TheNumberOfCursorsIsLimited) {
  for (size_t i = 0; i < raw::kMaxCursors; ++i) ASSERT_OK(logs_.SetCursor("a", Text("c", i), 0));
  EXPECT_THAT(logs_.SetCursor("a", "more", 0), StatusIs(StatusCode::kInvalidArgument));
  EXPECT_OK(logs_.SetCursor("a", "c7", 0));
}

TEST_F(RecordLogTest, TimesNeverFallAndThoseOfAnEarlierReleaseAreUnknown) {
  // Release 0.4.0 leaves the times as they are.
  const auto append_without_time = [this](uint64_t position) {
    const Times times = logs_.Find("a").head().times;
    ASSERT_OK(logs_.Append("a", {term_, position}, {"old"}));
    ASSERT_OK(logs_.With("a", [&times](RecordLog* log) {
      Head head = log->head();
      head.times = times;
      return log->SetHead(head);
    }));
  };
  append_without_time(0);
  ASSERT_OK(logs_.Append("a", {.term = term_, .position = 1, .time_us = 10}, {"1", "2"}));
  ASSERT_OK(logs_.Append("a", {.term = term_, .position = 3, .time_us = 5}, {"3"}));
  append_without_time(4);
  ASSERT_OK(logs_.Append("a", {.term = term_, .position = 5, .time_us = 20}, {"5"}));
  append_without_time(6);
  TimeIndex times = logs_.Find("a").time_index();
  EXPECT_THAT(*times.TimesOf(0, 7), ElementsAre(0, 10, 10, 10, 0, 20, 0));
  EXPECT_THAT(*times.TimesOf(2, 3), ElementsAre(10));
  EXPECT_THAT(*times.TimesOf(6, 7), ElementsAre(0));
  EXPECT_EQ(*times.FirstSince(10), 0u);
  EXPECT_EQ(*times.FirstSince(11), 4u);
  EXPECT_EQ(*times.FirstSince(21), 6u);
}

TEST_F(RecordLogTest, ATimeIsFoundWithoutAScanAndIsFreedWithItsRecords) {
  constexpr uint64_t kCount = 40'000;  // their times fill more than two chunks
  const Records records = {std::string(30, 'r')};
  for (uint64_t at = 0; at < kCount; ++at) {
    const auto time_us = static_cast<int64_t>(10 * at + 10);
    ASSERT_OK(logs_.Append("a", {.term = term_, .position = at, .time_us = time_us}, records));
  }
  logs_.reads = 0;
  EXPECT_EQ(*logs_.Find("a").time_index().FirstSince(123'455), 12'345u);
  EXPECT_LT(logs_.reads, 20u);
  EXPECT_THAT(*logs_.Find("a").time_index().TimesOf(16'383, 16'385), ElementsAre(163'840, 163'850));
  ASSERT_OK(logs_.Trim("a", kCount - 100));
  logs_.ReclaimAll();
  EXPECT_EQ(logs_.CountUsedExtents(), 6u) << "a home, an index and a chunk, and so for the times";
  EXPECT_THAT(*logs_.Find("a").time_index().TimesOf(kCount - 100, kCount - 99),
              ElementsAre(399'010));
  ASSERT_OK(logs_.Delete("a"));
  logs_.ReclaimAll();
  EXPECT_EQ(logs_.CountUsedExtents(), 0u);
}

TEST_F(RecordLogTest, RetentionByAgeStopsAtACursorUnlessItMayPass) {
  for (uint64_t at = 0; at < 5; ++at) {
    const auto time_us = static_cast<int64_t>(1000 * at + 1000);
    ASSERT_OK(logs_.Append("a", {.term = term_, .position = at, .time_us = time_us}, {"r"}));
  }
  EXPECT_EQ(logs_.RetainAt("a", 99'000), "0");
  ASSERT_OK(logs_.Limit("a", {.max_age_ms = UINT64_MAX}));
  EXPECT_EQ(logs_.RetainAt("a", 99'000), "0");
  ASSERT_OK(logs_.Limit("a", {.max_age_ms = 10}));
  ASSERT_OK(logs_.SetCursor("a", "slow", 2));
  EXPECT_EQ(logs_.RetainAt("a", 11'000), "0");
  EXPECT_EQ(logs_.RetainAt("a", 11'001), "1");
  EXPECT_EQ(logs_.RetainAt("a", 12'001), "2");
  EXPECT_EQ(logs_.RetainAt("a", 99'000), "2slow");
  ASSERT_OK(logs_.Limit("a", {.max_age_ms = 10, .passes_cursors = 1}));
  EXPECT_EQ(logs_.RetainAt("a", 99'000), "5");
}

TEST_F(RecordLogTest, ALogWithASizeLimitLevelsOff) {
  constexpr uint64_t kLimit = 1 << 20;
  logs_.misses_pages = true;
  ASSERT_OK(logs_.Limit("a", {.max_bytes = kLimit}));
  const Records records(50, std::string(998, 'r'));  // with its length, each has 1,000 bytes
  for (uint64_t at = 0; at < 10 * kLimit / 1000; at += records.size()) {
    ASSERT_OK(logs_.Append("a", {term_, at}, records));
    const uint64_t kept = at + records.size() - std::stoull(logs_.RetainAt("a", 0));
    ASSERT_GE(kept, std::min(at, kLimit / 1000));
    logs_.ReclaimAll();
    ASSERT_LT(logs_.stored_bytes(), kLimit + 2 * kExtentBytes);
  }
}

TEST_F(RecordLogTest, ASeekReadsAboutOneChunk) {
  const Records records(1000, std::string(100, 'r'));
  for (uint64_t at = 0; at < 200'000; at += records.size()) {
    ASSERT_OK(logs_.Append("a", {term_, at}, records));
  }
  logs_.reads = 0;
  EXPECT_THAT(*logs_.Read("a", 123'456, 1), ElementsAre(records[0]));
  EXPECT_LT(logs_.reads, kExtentBytes / 4096 + 10);
}

TEST_F(RecordLogTest, ALogThatIsTrimmedAsItGrowsReusesItsExtentsAcrossIndexes) {
  MemoryLogs logs(65536);
  const uint64_t term = logs.Open("a");
  const Records chunk = {std::string(kExtentBytes - 3, 'c')};  // with its length, exactly one
  for (uint64_t at = 0; at < kChunksPerIndex + 5; ++at) {
    ASSERT_OK(logs.Append("a", {.term = term, .position = at, .trim_before = at}, chunk));
    logs.ReclaimAll();
  }
  EXPECT_TRUE(*logs.Read("a", kChunksPerIndex + 4) == chunk);
  EXPECT_EQ(logs.CountUsedExtents(), 3u) << "a home, an index and a chunk";
  ASSERT_OK(logs.Trim("a", kChunksPerIndex + 5));
  logs.ReclaimAll();
  ASSERT_OK(logs.Delete("a"));
  logs.ReclaimAll();
  EXPECT_EQ(logs.CountUsedExtents(), 0u);
}

TEST_F(RecordLogTest, MoreLogsThanBucketsAreFoundListedAndDeleted) {
  for (int i = 0; i < 6000; ++i) logs_.Open(Text("log-", i));
  for (int i = 0; i < 6000; i += 2) ASSERT_OK(logs_.Delete(Text("log-", i)));
  for (int i = 0; i < 6000; ++i) ASSERT_EQ(logs_.Read(Text("log-", i), 0).ok(), i % 2 == 1) << i;
  LogSpace space = *LogSpace::Open(&logs_);
  size_t listed = 0;
  for (uint64_t bucket = 0; bucket < kBuckets;) listed += ListLogs(&space, &bucket, 100)->size();
  EXPECT_EQ(listed, 3001u);
  EXPECT_EQ(space.LoadDirectory()->log_count, 3001u);
}

struct ModelLog {
  uint64_t term = 0, start = 0;
  std::deque<std::string> records;
  uint64_t end() const { return start + records.size(); }
};

Records DrawRecords(Prng* prng) {
  Records records(prng->Between(1, 8));
  for (std::string& record : records) {
    record.resize(prng->Below(prng->OneIn(30)  ? raw::kMaxRecordBytes
                              : prng->OneIn(3) ? 20'000
                                               : 200));
    for (size_t i = 0; i < record.size(); i += 97) record[i] = static_cast<char>(prng->Next());
  }
  return records;
}

void PlayOneStep(Prng* prng, const std::string& name, MemoryLogs* logs, ModelLog* model) {
  if (model->term == 0 || prng->OneIn(20)) model->term = logs->Open(name);
  const Records records = DrawRecords(prng);
  for (uint64_t attempts = prng->Between(1, 2); attempts > 0; --attempts) {
    const auto time_us = static_cast<int64_t>(1 + model->end());
    ASSERT_OK(logs->Append(
        name, {.term = model->term, .position = model->end(), .time_us = time_us}, records));
  }
  model->records.insert(model->records.end(), records.begin(), records.end());
  if (prng->OneIn(25)) {
    const uint64_t before = prng->Between(model->start, model->end());
    ASSERT_OK(logs->Trim(name, before));
    for (; model->start < before; ++model->start) model->records.pop_front();
  }
  const uint64_t from = prng->Between(model->start, model->end());
  const Records read = *logs->Read(name, from, 20);
  ASSERT_EQ(read.size(), std::min<uint64_t>(20, model->end() - from));
  ASSERT_TRUE(std::equal(read.begin(), read.end(),
                         model->records.begin() + static_cast<ptrdiff_t>(from - model->start)));
  if (!prng->OneIn(100)) return;
  ASSERT_OK(logs->Delete(name));
  *model = {};
}

TEST(RecordLogModel, RandomHistoriesKeepEveryRecordAndLeakNoExtent) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    MemoryLogs logs(seed % 3 == 0 ? 512 : seed % 3 == 1 ? 4096 : 65536);
    logs.misses_pages = seed > 3;
    std::map<std::string, ModelLog> models;
    for (int step = 0; step < 300; ++step) {
      const std::string name = Text("log-", prng.Below(3));
      ASSERT_NO_FATAL_FAILURE(PlayOneStep(&prng, name, &logs, &models[name]));
      if (prng.OneIn(3)) logs.ReclaimOnce();
    }
    const uint64_t full = logs.stored_bytes();
    for (const auto& [name, model] : models) ASSERT_OK(logs.Delete(name));
    logs.ReclaimAll();
    EXPECT_EQ(logs.CountUsedExtents(), 0u);
    EXPECT_LT(logs.stored_bytes(), full);
  }
}

}  // namespace
}  // namespace sextant::records
