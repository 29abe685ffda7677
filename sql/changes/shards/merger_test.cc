// Merger and PositionFinder on the logs of model shards, which arrive in seeded orders.
#include "sql/changes/shards/merger.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>

#include "common/base/prng.h"
#include "common/base/text.h"
#include "sql/changes/shards/position_finder.h"
#include "sql/shard/slot.h"

namespace sextant::changes {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::shared_ptr<const Layout> LayoutOf(size_t shards) {
  return std::make_shared<const Layout>(Layout{shard::EvenMap(std::vector<VolumeId>(shards))});
}
Shape TableNamed(std::string name) {
  return std::make_shared<const TableShape>(TableShape{std::move(name), "", {{"id"}, {"K"}}});
}
RowChange Insert(const std::string& table, int64_t id) {
  return {.table = TableNamed(table), .after = sql::Row{id}};
}
RowChange Delete(const std::string& table, int64_t id) {
  return {.table = TableNamed(table), .before = sql::Row{id}};
}
SchemaChange Create(const std::string& table) { return {.after = TableNamed(table)}; }

struct Recorder final : CommitSink {
  absl::Status OnBegin(const Position& /*position*/) override {
    commits.emplace_back();
    return absl::OkStatus();
  }
  absl::Status OnSchema(SchemaChange change) override {
    return Note("create " + change.after->name);
  }
  absl::Status OnRow(RowChange change) override {
    const sql::Row& row = change.after ? *change.after : *change.before;
    return Note(Text(change.after ? "+" : "-", change.table->name, sql::ToText(row[0])));
  }
  absl::Status OnCommit(const Position& position, std::optional<absl::Time> /*time*/) override {
    positions.push_back(position);
    return absl::OkStatus();
  }
  absl::Status Note(const std::string& text) {
    commits.back() += (commits.back().empty() ? "" : " ") + text;
    return absl::OkStatus();
  }

  std::vector<std::string> commits;
  std::vector<Position> positions;
};

class MergerTest : public ::testing::Test {
 protected:
  MergerTest() {
    for (size_t shard = 0; shard < 3; ++shard) Commit(shard, {{(shard + 1) % 3, 99}}, {});
  }
  void Commit(size_t shard, Marks marks, const std::vector<LogEvent>& changes) {
    merger_.Add(shard, Part{Lsn(++lsns_[shard]), {}, std::move(marks), LayoutOf(3)});
    for (const LogEvent& change : changes) merger_.Add(shard, change);
    merger_.Add(shard, PartEnd());
    status_.Update(merger_.Advance(told_));
  }

  Merger merger_{3, /*copy=*/false};
  uint64_t lsns_[3] = {};
  Recorder told_;
  absl::Status status_;
};

TEST_F(MergerTest, WaitsOnlyForTheShardsOfACommit) {
  Commit(0, {{1, 7}}, {Insert("t", 1)});
  Commit(0, {}, {Insert("t", 2)});
  Commit(2, {}, {Insert("t", 3)});
  EXPECT_THAT(told_.commits, ElementsAre("+t3"));
  EXPECT_FALSE(merger_.Wants(0));
  Commit(1, {}, {Insert("t", 4)});
  Commit(1, {{0, 7}}, {Insert("t", 5)});
  EXPECT_THAT(told_.commits, ElementsAre("+t3", "+t4", "+t1 +t5", "+t2"));
  EXPECT_THAT(merger_.position(), ElementsAre(Lsn(3), Lsn(3), Lsn(2)));
}

TEST_F(MergerTest, TellsTheSchemaOnceThenEachTablesDeletesAndInserts) {
  Commit(0, {{2, 7}}, {Create("n"), Insert("a", 1), Delete("b", 2)});
  Commit(1, {{2, 7}}, {Create("n")});
  Commit(2, {{0, 7}, {1, 7}}, {Create("n"), Delete("a", 1), Insert("b", 2)});
  EXPECT_THAT(told_.commits, ElementsAre("create n -a1 +a1 -b2 +b2"));
}

TEST_F(MergerTest, EndsWithTheCommitsThatAPartBeforeTheEndNeeds) {
  merger_.Add(1, PastEnd());
  merger_.Add(2, PastEnd());
  Commit(1, {}, {Insert("t", 1)});
  EXPECT_THAT(told_.commits, IsEmpty());
  Commit(0, {{1, 7}}, {Insert("t", 2)});
  merger_.Add(0, PastEnd());
  EXPECT_FALSE(merger_.is_done());
  Commit(1, {{0, 7}}, {});
  EXPECT_TRUE(merger_.is_done());
  Commit(1, {}, {Insert("t", 3)});
  EXPECT_THAT(told_.commits, ElementsAre("+t1", "+t2"));
}

TEST_F(MergerTest, ReportsCommitsThatWaitForEachOther) {
  Commit(0, {{1, 7}}, {Insert("t", 1)});
  Commit(1, {{0, 8}}, {Insert("t", 2)});
  EXPECT_THAT(Text(status_.message()), HasSubstr("wait for each other"));
  EXPECT_THAT(told_.commits, IsEmpty());
}

TEST_F(MergerTest, ReportsShardsThatChangeTheSchemaDifferently) {
  Commit(0, {{1, 7}}, {Create("a")});
  Commit(1, {{0, 7}}, {Create("b")});
  EXPECT_THAT(Text(status_.message()), HasSubstr("differently"));
  EXPECT_THAT(told_.commits, IsEmpty());
}

// Transactions 1 to 60 on two shards, which splits make four. Each part inserts its transaction's
// number. LSNs count the parts of a log from 0, which is the origin.
struct Model {
  explicit Model(Prng& prng) : logs(2, {Part{.layout = LayoutOf(2)}}), numbers(2, {0}) {
    for (int64_t number = 1; number <= 60; ++number) {
      const bool is_split = number % 25 == 0;
      if (is_split) {
        logs.push_back({StartAt(0, Lsn(logs[0].size() - 1))});
        logs.back()[0].lsn = Lsn();
        numbers.push_back({0});
      }
      std::set<size_t> shards = {prng.Below(logs.size())};
      for (size_t shard = 0; shard < logs.size(); ++shard) {
        if (is_split || prng.OneIn(3)) shards.insert(shard);
      }
      Commit(number, shards);
    }
  }
  void Commit(int64_t number, const std::set<size_t>& shards) {
    const size_t home = *shards.rbegin();
    for (const size_t shard : shards) {
      Part part{.lsn = Lsn(logs[shard].size()), .layout = LayoutOf(logs.size())};
      for (const size_t other : shards) {
        if (other != shard && (shard == home || other == home)) part.marks[other] = number;
      }
      logs[shard].push_back(part);
      numbers[shard].push_back(number);
      ++parts[number];
    }
  }
  Part StartAt(size_t shard, Lsn lsn) const {
    Part start = logs[shard][lsn.value()];
    for (size_t i = lsn.value() + 1; i-- > 0;) {
      start.marks.insert(logs[shard][i].marks.begin(), logs[shard][i].marks.end());
    }
    return start;
  }
  // By transaction, how many of its parts lie at or below these LSNs.
  std::map<int64_t, size_t> PartsThrough(const Position& position) const {
    std::map<int64_t, size_t> found;
    for (size_t shard = 0; shard < position.size(); ++shard) {
      for (size_t i = 1; i <= position[shard].value(); ++i) ++found[numbers[shard][i]];
    }
    return found;
  }
  // The least position above `lsns`, from what no stream knows.
  Position Completed(Position lsns) const {
    for (Position last; std::exchange(last, lsns) != lsns;) {
      const std::map<int64_t, size_t> begun = PartsThrough(lsns);
      for (size_t shard = 0; shard < logs.size(); ++shard) {
        for (size_t i = 1; i < logs[shard].size(); ++i) {
          if (!begun.contains(numbers[shard][i])) continue;
          lsns.resize(std::max(lsns.size(), shard + 1));
          lsns[shard] = std::max(lsns[shard], Lsn(i));
        }
      }
    }
    return lsns;
  }

  std::vector<std::vector<Part>> logs;
  std::vector<std::vector<int64_t>> numbers;
  std::map<int64_t, size_t> parts;
};

// Gives the finder only what it asks for.
Position Find(const Model& model, const Position& lsns, Prng& prng) {
  PositionFinder finder;
  std::vector<size_t> next;
  while (true) {
    while (next.size() < (next.empty() ? 1 : finder.layout()->size())) {
      const size_t shard = next.size();
      const Lsn start = shard < lsns.size() ? lsns[shard] : Lsn();
      finder.Open(model.StartAt(shard, start), model.logs[shard].back().lsn);
      next.push_back(start.value() + 1);
    }
    const std::set<size_t> wanted = finder.Advance();
    if (next.size() < finder.layout()->size()) continue;
    if (wanted.empty()) return finder.position();
    const size_t shard = *std::next(wanted.begin(), static_cast<int>(prng.Below(wanted.size())));
    if (next[shard] < model.logs[shard].size()) finder.Add(shard, model.logs[shard][next[shard]++]);
  }
}

Recorder MergeFrom(const Model& model, const Position& start, Prng& prng) {
  std::vector<std::deque<LogEvent>> coming(model.logs.size());
  for (size_t shard = 0; shard < coming.size(); ++shard) {
    const Lsn first = shard < start.size() ? start[shard] : Lsn();
    coming[shard] = {model.StartAt(shard, first), PartEnd()};
    for (size_t i = first.value() + 1; i < model.logs[shard].size(); ++i) {
      coming[shard].insert(coming[shard].end(),
                           {model.logs[shard][i], Insert("", model.numbers[shard][i]), PartEnd()});
    }
    coming[shard].emplace_back(PastEnd());
  }
  Merger merger(start.size(), /*copy=*/false);
  Recorder told;
  for (int step = 0; step < 100'000 && !merger.is_done(); ++step) {
    const size_t shard = prng.Below(merger.grown() ? merger.grown()->size() : start.size());
    if (!merger.Wants(shard) || coming[shard].empty()) continue;
    merger.Add(shard, coming[shard].front());
    coming[shard].pop_front();
    EXPECT_EQ(merger.Advance(told), absl::OkStatus());
  }
  EXPECT_TRUE(merger.is_done());
  return told;
}

TEST(ShardSchedules, EveryStartGivesTheLaterTransactionsOnceAndWhole) {
  for (uint64_t seed = 1; seed <= 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Prng prng(seed);
    const Model model(prng);
    const Position lsns = {Lsn(prng.Below(model.logs[0].size())),
                           Lsn(prng.Below(model.logs[1].size()))};
    const Position start = Find(model, lsns, prng);
    ASSERT_EQ(start, model.Completed(lsns));
    const Recorder told = MergeFrom(model, start, prng);
    std::map<int64_t, size_t> done = model.PartsThrough(start);
    for (size_t i = 0; i < told.commits.size(); ++i) {
      const int64_t number = std::stoll(told.commits[i]);
      std::string whole;
      for (size_t part = 0; part < model.parts.at(number); ++part) whole += Text(" +", number);
      ASSERT_EQ(" " + told.commits[i], whole);
      ASSERT_TRUE(done.emplace(number, model.parts.at(number)).second);
      ASSERT_EQ(model.PartsThrough(told.positions[i]), done);
    }
    EXPECT_EQ(done, model.parts);
  }
}

TEST(PositionFinderTest, AMarkOfAnEarlierReleaseCountsOnlyUntilThePrepareHasEnded) {
  for (const bool is_marked : {false, true}) {
    PositionFinder finder;
    finder.Open({.lsn = Lsn(5), .layout = LayoutOf(2), .is_prepare = true}, Lsn(5));
    finder.Open({.lsn = Lsn(8), .marks = {{0, 7}}, .layout = LayoutOf(2)}, Lsn(8));
    EXPECT_THAT(finder.Advance(), ElementsAre(0));
    finder.Add(0, {Lsn(6), {}, is_marked ? Marks{{1, 7}} : Marks(), LayoutOf(2)});
    EXPECT_THAT(finder.Advance(), IsEmpty());
    EXPECT_THAT(finder.position(), ElementsAre(Lsn(is_marked ? 6 : 5), Lsn(8)));
  }
}

TEST(OwnShareTest, AShardTellsTheRowsOfItsSlotsAndTheFirstTellsCopiedRows) {
  const auto layout = std::make_shared<Layout>(*LayoutOf(2));
  layout->map.keys["t"] = "k";
  const auto row_on = [&](size_t shard) {
    return sql::Row{int64_t{1}, *shard::NextIdIn(layout->map.shards[shard].slots, 0)};
  };
  const auto share = [&](size_t shard, const RowChange& change) {
    OwnShare own(shard);
    own.Begin(layout);
    return own.Of(change).value();
  };
  const RowChange moved{TableNamed("T"), row_on(0), row_on(1)};
  EXPECT_EQ(share(0, moved)->after, std::nullopt);
  EXPECT_EQ(share(1, moved)->before, std::nullopt);
  EXPECT_FALSE(share(0, {TableNamed("T"), row_on(1)}));
  for (const RowChange& copied :
       {RowChange{TableNamed("c"), row_on(1)}, RowChange{TableNamed("t"), sql::Row(2)}}) {
    EXPECT_TRUE(share(0, copied));
    EXPECT_FALSE(share(1, copied));
  }
}

TEST(PositionTest, OnlyAnUnchangedTextIsAPosition) {
  const Position position = {Lsn(10), Lsn(), Lsn(7)};
  const std::string text = PositionText(position);
  EXPECT_EQ(*ParsePosition(text), position);
  for (const std::string& wrong : {"2" + text, text + "0", text.substr(0, 6), std::string("-")}) {
    EXPECT_TRUE(absl::IsInvalidArgument(ParsePosition(wrong).status())) << wrong;
  }
}

}  // namespace
}  // namespace sextant::changes
