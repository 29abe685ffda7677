// When a reader is promoted in place of a writer whose agent is gone.
#include "agent/core/writer_watch.h"

#include "agent/core/fleet_testing.h"
#include "gtest/gtest.h"

namespace sextant::fleet::testing {
namespace {

// The catalog's writer runs on m1, and its readers follow it.
class WriterWatchTest : public ::testing::Test, protected Cluster {
 protected:
  WriterWatchTest() : Cluster(3) {
    StartComputeNodes();
    NodeOn("m1").set_role("writer");
    NodeOn("m2").set_could_lead(true);
    NodeOn("m3").set_could_lead(true);
  }
  ServerReport& NodeOn(const std::string& name) { return *machine(name).mutable_servers(2); }
  void Silence(const std::string& name) { machine(name).set_silence_ms(11'000); }
  // The machine of the reader that is promoted; empty: none.
  std::string PromotedAfter(absl::Duration time) {
    EXPECT_TRUE(watch_.Step(catalog, reports, now_).empty());
    now_ = now_ + time;
    const std::vector<PlacedServer> readers = watch_.Step(catalog, reports, now_);
    return readers.empty() ? "" : readers.front().machine->name();
  }

 private:
  WriterWatch watch_;
  Instant now_;
};

TEST_F(WriterWatchTest, OneReaderIsPromotedWhenTheWritersAgentStaysSilent) {
  EXPECT_EQ(PromotedAfter(absl::Hours(1)), "");
  Silence("m1");
  EXPECT_EQ(PromotedAfter(WriterWatch::kPromoteAfter / 2), "");
  EXPECT_EQ(PromotedAfter(WriterWatch::kPromoteAfter / 2), "m2");
  EXPECT_EQ(PromotedAfter(WriterWatch::kPromoteAfter / 2), "") << "the promotion gets its time";
}

TEST_F(WriterWatchTest, ReadersThatFollowNobodyAreLeftToTheFailover) {
  Silence("m1");
  NodeOn("m2").set_could_lead(false);
  NodeOn("m3").set_could_lead(false);
  EXPECT_EQ(PromotedAfter(absl::Hours(1)), "");
}

TEST_F(WriterWatchTest, AnAgentThatHearsOneZoneOrHasRegionsPromotesNobody) {
  Silence("m1");
  catalog.add_other_regions()->set_name("us");
  EXPECT_EQ(PromotedAfter(absl::Hours(1)), "");
  catalog.clear_other_regions();
  Silence("m2");
  EXPECT_EQ(PromotedAfter(absl::Hours(1)), "");
}

}  // namespace
}  // namespace sextant::fleet::testing
