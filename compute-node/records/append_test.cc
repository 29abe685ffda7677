// Tests of appends to record logs, by a leader and by producers.
#include "compute-node/records/memory_logs_testing.h"

namespace sextant::records {
namespace {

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

}  // namespace
}  // namespace sextant::records
