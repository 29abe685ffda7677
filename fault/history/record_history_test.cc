// The checker of record logs accepts a true history, and finds each way in which one can be false.
#include "fault/history/record_history.h"

#include <gtest/gtest.h>

#include <string>

#include "absl/strings/str_join.h"
#include "fault/history/producer_history.h"

namespace sextant::fault {
namespace {

class RecordHistoryTest : public ::testing::Test {
 protected:
  static RecordDigest Of(char name) { return DigestOfRecord(std::string(20, name)); }
  static RecordHistory::Call Done(Nanos at) { return {at, at + 1, Outcome::kCommitted}; }

  std::string Found() const {
    return absl::StrJoin(CheckRecords(history_), " ",
                         [](std::string* out, const Anomaly& found) { *out += found.kind; });
  }
  RecordHistory::Description& last() { return history_.descriptions.back(); }

  // The log is a b c d. Term 1 has also sent x and y, which term 2 has fenced.
  RecordHistory history_{.opens = {{0, 1, 1, 0}, {20, 21, 2, 3}, {60, 61, 3, 4}},
                         .appends = {{Done(10), 1, 0, {Of('a'), Of('b')}, CellEdit{0, 7}},
                                     {{12}, 1, 2, {Of('c')}, CellEdit{0, 8}},
                                     {{14}, 1, 3, {Of('x')}, CellEdit{1, 9}},
                                     {{25, 26, Outcome::kAborted}, 1, 4, {Of('y')}},
                                     {Done(30), 2, 3, {Of('d')}}},
                         .trims = {{Done(44), 1}, {{46, 47, Outcome::kAborted}, 3}},
                         .cursor_moves = {{Done(40), "k", 1}, {Done(42), "k", 2}, {{48}, "k", 3}},
                         .batches = {{"a follower", 0, {Of('a'), Of('b'), Of('c')}},
                                     {"the last read", 1, {Of('b'), Of('c'), Of('d')}}},
                         .descriptions = {{"a reader", 50, 51, false, 0, 2},
                                          {"the log", 70, 71, true, 1, 4, {{"k", 2}}}},
                         .pages = {{"a reader", 0, 4, {7}}, {"the last read", 4, 4, {8}}}};
};

TEST_F(RecordHistoryTest, ATrueHistoryIsExplained) {
  EXPECT_EQ(Found(), "");
  last().cursors["k"] = 3;  // by the move whose outcome is unknown
  EXPECT_EQ(Found(), "");
  history_.opens.pop_back();
  history_.appends.push_back({Done(80), 2, 4, {Of('e')}});
  EXPECT_EQ(Found(), "");
}

TEST_F(RecordHistoryTest, TermsRise) {
  history_.opens.push_back({80, 81, 3, 4});
  EXPECT_EQ(Found(), "record-fence");
  history_.opens.back() = {80, 81, 0, 0};
  EXPECT_EQ(Found(), "record-fence");
}

TEST_F(RecordHistoryTest, AFencedTermIsNotAcknowledged) {
  history_.appends.push_back({Done(25), 1, 3});  // it only checks the fence
  EXPECT_EQ(Found(), "record-fence");
}

TEST_F(RecordHistoryTest, NothingOfAnOlderTermLiesBehindALaterOpen) {
  history_.batches[0].records.push_back(Of('x'));
  EXPECT_EQ(Found(), "record-fence");
}

TEST_F(RecordHistoryTest, RecordsKeepTheirOrder) {
  history_.batches[0].records = {Of('a'), Of('c'), Of('b')};
  EXPECT_EQ(Found(), "record-position");
}

TEST_F(RecordHistoryTest, NoRecordIsThereTwice) {
  history_.opens.back().end = 5;  // also if nobody has read it
  EXPECT_EQ(Found(), "record-position");
}

TEST_F(RecordHistoryTest, ARefusedAppendIsAbsent) {
  history_.appends[1].call.outcome = Outcome::kAborted;
  EXPECT_EQ(Found(), "record-position");
}

TEST_F(RecordHistoryTest, AnAppendIsWhole) {
  history_.appends[4] = {{30}, 2, 3, {Of('d'), Of('e')}};
  EXPECT_EQ(Found(), "record-position");
}

TEST_F(RecordHistoryTest, AnAcknowledgedAppendSurvivesTheNextOpen) {
  history_.appends[2].call.outcome = Outcome::kCommitted;
  EXPECT_EQ(Found(), "record-lost");
}

TEST_F(RecordHistoryTest, TheWriterShowsWhatWasAcknowledged) {
  last().end = 3;
  EXPECT_EQ(Found(), "record-lost");
}

TEST_F(RecordHistoryTest, RecordsKeepTheirBytes) {
  history_.batches[1].records[1] = DigestOfRecord("");
  EXPECT_EQ(Found(), "record-lost");
}

TEST_F(RecordHistoryTest, AnErrorCounts) {
  history_.errors.emplace_back("a chunk is missing");
  EXPECT_EQ(Found(), "record-lost");
}

TEST_F(RecordHistoryTest, AnEditIsAppliedExactlyWithItsAppend) {
  for (const Cells& wrong : {Cells{}, Cells{7}, Cells{8, 9}}) {
    history_.pages[1].cells = wrong;
    EXPECT_EQ(Found(), "record-edit");
  }
  history_.pages = {{"a reader", 0, 2, {8}}};
  EXPECT_EQ(Found(), "record-edit");
}

TEST_F(RecordHistoryTest, TheStartIsWhereTrimsPutIt) {
  for (const uint64_t wrong : {0, 2}) {
    last().start = wrong;
    EXPECT_EQ(Found(), "record-trim");
  }
}

TEST_F(RecordHistoryTest, NoTrimPassesACursor) {
  history_.trims[1].call.outcome = Outcome::kCommitted;
  last().start = 3;
  EXPECT_EQ(Found(), "record-trim");
}

TEST_F(RecordHistoryTest, ACursorIsWhereItsLastMovePutIt) {
  for (const uint64_t wrong : {1, 4}) {
    last().cursors["k"] = wrong;
    EXPECT_EQ(Found(), "record-trim");
  }
  last().cursors.clear();
  EXPECT_EQ(Found(), "record-trim");
}

TEST(ProducerHistory, EachProducerHasAPrefixOfItsRecordsWithAllThatWereAcknowledged) {
  const std::string a0 = ProducedRecord(0, 0), a1 = ProducedRecord(0, 1), b0 = ProducedRecord(1, 0);
  const auto is_explained = [](const std::vector<std::string>& log) {
    return !CheckProducers({{2, 2}, {1, 0}}, log).has_value();
  };
  EXPECT_TRUE(is_explained({a0, b0, a1}));
  EXPECT_TRUE(is_explained({a0, a1}));
  EXPECT_FALSE(is_explained({a0, b0}));
  EXPECT_FALSE(is_explained({a1, a0}));
  EXPECT_FALSE(is_explained({a0, a1, a1}));
  EXPECT_FALSE(is_explained({a0, a1, b0, ProducedRecord(1, 1)}));
  EXPECT_FALSE(is_explained({a0, a1, ProducedRecord(2, 0)}));
}

}  // namespace
}  // namespace sextant::fault
