// Router: which region answers a query.
#include "edge-node/router/router.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "common/base/prng.h"

namespace sextant::edge {
namespace {

constexpr Instant kNow = Instant::FromNanos(1);

class RouterTest : public ::testing::Test {
 protected:
  RouterTest() {
    for (const char* region : {"eu", "us", "ap"}) router_.AddRegion(region);
    router_.SetRoute(kEverybody, {.regions = {"eu", "us", "ap"}});
  }
  void Measure(const std::string& region, int ms, std::optional<uint64_t> epoch = {},
               uint64_t reached = 0) {
    router_.Measured(region, {absl::Milliseconds(ms), epoch, reached});
  }
  void MeasureAll() {
    for (int i = 0; i < 3; ++i) {
      Measure("eu", 10);
      Measure("us", 50, 1);
      Measure("ap", 90);
    }
  }
  std::string Read(uint64_t token = 0, const std::string& user = "") {
    return Told(router_.Choose({.user = user, .token = token}, kNow));
  }
  std::string Write() { return Told(router_.Choose({.needs_writer = true}, kNow)); }
  static std::string Told(const Decision& decision) {
    return decision.kind == Decision::kGo ? decision.region : std::string(decision.why.message());
  }

  Router router_;
};

TEST_F(RouterTest, ReadsGoToTheNearestRegionAndWritesToTheOneThatWrites) {
  MeasureAll();
  EXPECT_EQ(Read(), "eu");
  EXPECT_EQ(Write(), "us");
}

TEST_F(RouterTest, ATargetGoesToTheNearestRegionWithSuchANode) {
  MeasureAll();
  const auto choose = [this](auth::Target target, bool needs_writer) {
    return Told(router_.Choose({.needs_writer = needs_writer, .target = target}, kNow));
  };
  router_.Measured("ap", {.latency = absl::Milliseconds(90), .has_reader = true});
  EXPECT_EQ(choose(auth::Target::kPrimary, false), "us");
  EXPECT_EQ(choose(auth::Target::kReplica, true), "ap");
  router_.Measured("eu", {.latency = absl::Milliseconds(10), .has_reader = true});
  EXPECT_EQ(choose(auth::Target::kReplica, false), "eu");
  EXPECT_EQ(choose(auth::Target::kReadOnly, false),
            "the login has the target read-only, and no region of its route has a read-only "
            "reader: eu, us, ap");
  router_.Refused("eu", auth::Target::kReplica);
  EXPECT_EQ(choose(auth::Target::kReplica, false), "ap");
  EXPECT_EQ(Read(), "eu");
}

TEST_F(RouterTest, CutOffReadersGetReadsOnlyWhileThereIsNoWriter) {
  MeasureAll();
  const auto read_at_replica = [this] {
    return Told(router_.Choose({.target = auth::Target::kReplica}, kNow));
  };
  router_.Measured("eu", {.latency = absl::Milliseconds(10),
                          .has_reader = true,
                          .cut_off = {auth::Target::kAny, auth::Target::kReplica}});
  EXPECT_EQ(Read(), "us");
  EXPECT_FALSE(router_.regions()["eu"].serves);
  EXPECT_EQ(read_at_replica(),
            "the login has the target replica, and no region of its route has an ordinary "
            "reader: eu (its readers are cut off from the writer), us, ap");
  router_.Refused("us");
  EXPECT_EQ(Read(), "eu");
  EXPECT_EQ(read_at_replica(), "eu");
  MeasureAll();
  EXPECT_EQ(Read(), "eu") << "its reader follows again";
}

TEST_F(RouterTest, NeverGoesBackToAnOlderClaim) {
  const auto shows = [this](const std::string& region, uint64_t epoch, bool writes) {
    router_.Measured(region, {.epoch = writes ? std::optional(epoch) : std::nullopt,
                              .volume = VolumeId(9),
                              .claim = {VolumeEpoch(epoch), writes ? region : ""}});
  };
  shows("us", 207'000, true);
  for (int i = 0; i < 2; ++i) router_.Missed("us");
  shows("eu", 1, true);
  shows("ap", 1, false);
  for (const std::string& told : {Write(), Read()}) {
    EXPECT_NE(told.find("a promotion has reached epoch 207000"), std::string::npos) << told;
  }
  EXPECT_NE(router_.Choose({.is_for_edge = true}, kNow).kind, Decision::kGo) << "nor for users";
  shows("ap", 207'000, false);
  EXPECT_EQ(Read(), "ap");
  shows("eu", 403'000, true);
  EXPECT_EQ(Write(), "eu");
}

TEST_F(RouterTest, AnOrderChangesByAClearMarginOnly) {
  MeasureAll();
  Measure("us", 9, 1);
  EXPECT_EQ(Read(), "eu");  // within 2 ms
  Measure("us", 7, 1);
  EXPECT_EQ(Read(), "us");
  Measure("eu", 6);
  EXPECT_EQ(Read(), "us");
}

TEST_F(RouterTest, TheFirstMeasurementsChangeNoOrder) {
  Measure("eu", 500);
  Measure("us", 1);
  EXPECT_EQ(Read(), "eu");
  Measure("eu", 2);
  Measure("us", 1);
  Measure("eu", 2);
  Measure("us", 1);
  EXPECT_EQ(Read(), "eu");
}

TEST_F(RouterTest, ARegionThatIsBusyForAMomentStaysWhereItIs) {
  MeasureAll();
  Measure("eu", 500);
  EXPECT_EQ(Read(), "eu");
  for (int i = 0; i < 8; ++i) Measure("eu", 500);
  EXPECT_EQ(Read(), "us");
}

TEST_F(RouterTest, TwoMissedMeasurementsMakeARegionUnreachable) {
  MeasureAll();
  router_.Missed("eu");
  EXPECT_EQ(Read(), "eu");
  Measure("eu", 10);
  router_.Missed("eu");
  EXPECT_EQ(Read(), "eu");  // not in a row
  router_.Missed("eu");
  EXPECT_EQ(Read(), "us");
  Measure("eu", 10);
  EXPECT_EQ(Read(), "eu");
}

TEST_F(RouterTest, ARegionThatIsBehindIsPassedOverUntilItHasReachedTheToken) {
  MeasureAll();
  EXPECT_TRUE(router_.Choose({.token = 100}, kNow).has_choice);
  router_.Behind("eu", 100);
  EXPECT_EQ(Read(100), "us");
  EXPECT_FALSE(router_.Choose({.token = 100}, kNow).has_choice) << "the writer has everything";
  EXPECT_EQ(Read(99), "eu");
  Measure("eu", 10, {}, 99);
  EXPECT_EQ(Read(100), "us");
  Measure("eu", 10, {}, 100);
  EXPECT_EQ(Read(100), "eu");
  router_.Behind("eu", 110);
  router_.Behind("eu", 130);
  Measure("eu", 10, {}, 120);
  EXPECT_EQ(Read(120), "eu");
  EXPECT_EQ(Read(130), "us") << "it has reached what another query needed, not this";
}

TEST_F(RouterTest, WhereAllAreBehindTheNearestIsWaitedFor) {
  MeasureAll();
  router_.SetRoute(kEverybody, {.regions = {"eu", "ap"}});
  router_.Behind("eu", 100);
  EXPECT_EQ(Read(100), "ap");
  router_.Behind("ap", 100);
  EXPECT_EQ(Read(100), "eu");
  EXPECT_FALSE(router_.Choose({.token = 100}, kNow).has_choice);
}

TEST_F(RouterTest, AWriteWaitsForAWriterWhileAnybodyAnswers) {
  MeasureAll();
  router_.Refused("us");
  EXPECT_EQ(router_.Choose({.needs_writer = true}, kNow).kind, Decision::kWait);
  for (const char* region : {"eu", "us", "ap"}) {
    router_.Missed(region);
    router_.Missed(region);
  }
  const Decision refused = router_.Choose({.needs_writer = true}, kNow);
  EXPECT_EQ(refused.kind, Decision::kRefuse);
  EXPECT_EQ(refused.why.message(), "no region answers: ap, eu, us");
  EXPECT_EQ(Read(), "no region answers: eu, us, ap");
}

TEST_F(RouterTest, ARegionWhoseNodesTakeNothingIsPassedOver) {
  MeasureAll();
  router_.Refused("eu");
  EXPECT_EQ(Read(), "us");
  router_.Measured("eu", {.latency = absl::Milliseconds(10), .serves = false});
  EXPECT_EQ(Read(), "us");
  router_.SetRoute("ann", {.regions = {"eu"}});
  EXPECT_EQ(router_.Choose({.user = "ann"}, kNow).kind, Decision::kWait);
  Measure("eu", 10);
  EXPECT_EQ(Read(0, "ann"), "eu");
}

TEST_F(RouterTest, TheWriterOfTheHighestEpochCounts) {
  MeasureAll();
  Measure("ap", 90, 2);
  EXPECT_EQ(Write(), "ap");
}

TEST_F(RouterTest, ARouteOfOnesOwnCountsUntilItExpires) {
  MeasureAll();
  router_.SetRoute("ann", {.regions = {"ap"}, .expires = Instant::FromNanos(5)});
  EXPECT_EQ(Read(0, "ann"), "ap");
  EXPECT_EQ(Read(0, "bob"), "eu");
  const Instant later = Instant::FromNanos(5);
  EXPECT_EQ(router_.Choose({.user = "ann"}, later).kind, Decision::kRefuse);
  EXPECT_EQ(router_.CheckRoute("ann", later).message(),
            "user ann has a route that has expired: run `sextant route set` to create one");
  router_.RemoveRoute(kEverybody);
  router_.SetRoute("ann", {.regions = {"us"}});
  EXPECT_EQ(Read(0, "ann"), "us");
  EXPECT_EQ(router_.CheckRoute("bob", kNow).message(),
            "user bob has no route: run `sextant route set` to create one");
}

TEST_F(RouterTest, ARouteMayNameARegionThatIsNotThere) {
  MeasureAll();
  router_.SetRoute("ann", {.regions = {"mars", "us"}});
  EXPECT_EQ(Read(0, "ann"), "us");
  router_.AddRegion("mars");
  Measure("mars", 1);
  EXPECT_EQ(Read(0, "ann"), "mars");
  router_.RemoveRegion("mars");
  EXPECT_EQ(Read(0, "ann"), "us");
}

// What must hold whatever happened before, said without any state of the router's own.
class Model {
 public:
  struct Region {
    std::vector<int> latencies;
    int misses = 0;
    bool answers = false, serves = false, writes = false;
    uint64_t missed_token = UINT64_MAX, highest_missed = 0;
  };
  std::map<std::string, Region> regions;

  int Latency(const std::string& name) const {
    const std::vector<int>& all = regions.at(name).latencies;
    return *std::min_element(all.end() - std::min<ptrdiff_t>(8, std::ssize(all)), all.end());
  }
  bool Suits(const std::string& name, uint64_t token) const {
    const Region& region = regions.at(name);
    return region.serves && (region.writes || token < region.missed_token);
  }
};

void PlayOne(uint64_t seed) {
  SCOPED_TRACE(seed);
  Prng prng(seed);
  Router router;
  Model model;
  const std::vector<std::string> names = {"a", "b", "c", "d"};
  for (const std::string& name : names) {
    router.AddRegion(name);
    model.regions[name];
  }
  router.SetRoute(kEverybody, {.regions = names});
  for (int step = 0; step < 300; ++step) {
    const std::string& name = names[prng.Below(names.size())];
    Model::Region& region = model.regions[name];
    const uint64_t token = prng.Below(50);
    switch (prng.Below(8)) {
      case 0:
        router.Missed(name);
        if (++region.misses >= 2) region.answers = region.serves = region.writes = false;
        break;
      case 2:
        router.Refused(name);
        region.serves = region.writes = false;
        break;
      case 1:
        router.Behind(name, token);
        region.missed_token = std::min(region.missed_token, token);
        region.highest_missed = std::max(region.highest_missed, token);
        break;
      default: {
        const auto ms = static_cast<int>(prng.Between(1, 40));
        const bool writes = name == "b" && !prng.OneIn(4);
        router.Measured(name,
                        {absl::Milliseconds(ms), writes ? std::optional(1) : std::nullopt, token});
        if (!region.answers) region.latencies.clear();
        region.latencies.push_back(ms);
        region.answers = region.serves = true;
        region.misses = 0;
        region.writes = writes;
        if (token >= region.missed_token) {
          region.missed_token = token < region.highest_missed ? token + 1 : UINT64_MAX;
        }
      }
    }
    const uint64_t wanted = prng.Below(50);
    const Decision decision = router.Choose({.token = wanted}, kNow);
    std::set<std::string> suiting;
    bool is_any_there = false;
    for (const std::string& one : names) {
      is_any_there |= model.regions[one].answers;
      if (model.Suits(one, wanted)) suiting.insert(one);
    }
    if (decision.kind != Decision::kGo) {
      ASSERT_EQ(decision.kind, is_any_there ? Decision::kWait : Decision::kRefuse);
      for (const std::string& one : names) ASSERT_FALSE(model.regions[one].serves);
      continue;
    }
    ASSERT_TRUE(model.regions[decision.region].serves);
    if (suiting.empty()) continue;
    ASSERT_TRUE(suiting.count(decision.region) > 0) << decision.region;
    const int own = model.Latency(decision.region);
    const auto is_measured = [&](const std::string& one) {
      return model.regions[one].latencies.size() >= 3;
    };
    if (!is_measured(decision.region)) continue;
    for (const std::string& other : suiting) {
      if (!is_measured(other)) continue;
      const int latency = model.Latency(other);
      ASSERT_FALSE(latency + 2 < own && latency * 5 < own * 4)
          << other << " is clearly nearer than " << decision.region;
    }
  }
}

TEST(RouterRandomTest, NoRegionThatSuitsIsClearlyNearerThanTheChosenOne) {
  for (uint64_t seed = 1; seed <= 300; ++seed) PlayOne(seed);
}

}  // namespace
}  // namespace sextant::edge
