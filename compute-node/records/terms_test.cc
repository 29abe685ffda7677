// Tests of the terms that fence a record log, and of the history of its writers.
#include "compute-node/records/memory_logs_testing.h"

namespace sextant::records {
namespace {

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

TEST_F(RecordLogTest, TheHistoryOfADeletedLogDoesNotFitTheNextOneOfTheSameWriter) {
  ASSERT_OK(logs_.Append("a", {.term = term_, .writer = 11}, {"old"}));
  const std::string token = logs_.Find("a").LoadHistory()->TokenAt(1);
  ASSERT_OK(logs_.Delete("a"));
  const uint64_t term = logs_.Open("a");
  ASSERT_OK(logs_.Append("a", {.term = term, .writer = 11}, {"new", "new"}));
  EXPECT_EQ(*logs_.Find("a").LoadHistory()->FindDivergence(token, 1), 0u);
}

TEST_F(RecordLogTest, ALoadedHistoryGivesTheSameTokensUntilANewRunBegins) {
  ASSERT_OK(logs_.Append("a", {.term = term_, .position = 0, .writer = 11}, {"0"}));
  const History loaded = *logs_.Find("a").LoadHistory();
  ASSERT_OK(logs_.Append("a", {.term = term_, .position = 1, .writer = 11}, {"1"}));
  EXPECT_TRUE(loaded.HasRunsOf(logs_.Find("a").head()));
  EXPECT_EQ(loaded.TokenAt(2), logs_.Find("a").LoadHistory()->TokenAt(2));
  ASSERT_OK(logs_.Append("a", {.term = term_, .position = 2, .writer = 12}, {"2"}));
  EXPECT_FALSE(loaded.HasRunsOf(logs_.Find("a").head()));
}

}  // namespace
}  // namespace sextant::records
