// What the console hears of a node: samples, and events out of what changed in its status.
#include "compute-node/server/activity.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/run/clock.h"
#include "compute-node/server/status_changes.h"

namespace sextant::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

const absl::Time kStart = absl::FromUnixSeconds(1'700'000'000);

v1::ComputeStatus Writer(uint64_t epoch = 1) {
  v1::ComputeStatus status;
  status.set_node("writer");
  status.set_role("writer");
  status.set_phase("open");
  status.set_epoch(epoch);
  for (int pg = 0; pg < 2; ++pg) {
    v1::PgProgress* group = status.add_pgs();
    group->set_membership("1.0");
    for (const char* node : {"az1-a", "az1-b", "az2-a"}) {
      v1::MemberProgress* member = group->add_members();
      member->set_node(node);
      member->set_state("streaming");
    }
  }
  return status;
}

std::vector<std::string> Texts(const v1::ComputeStatus& before, const v1::ComputeStatus& after) {
  std::vector<std::string> texts;
  for (const v1::ClusterEvent& event : ChangesBetween(before, after)) texts.push_back(event.text());
  return texts;
}

TEST(StatusChanges, TellWhoLeads) {
  EXPECT_THAT(Texts({}, Writer()), ElementsAre(HasSubstr("writer leads: volume epoch 1")));
  EXPECT_THAT(Texts(Writer(), Writer()), IsEmpty());
  EXPECT_THAT(Texts(Writer(1), Writer(3)), ElementsAre(HasSubstr("volume epoch 3")));
  v1::ComputeStatus reader;
  reader.set_node("writer");
  reader.set_role("reader");
  reader.set_phase("following");
  EXPECT_THAT(Texts(Writer(), reader),
              ElementsAre("writer no longer leads", "writer reads, and follows the writer"));
  v1::ComputeStatus cut_off = reader;
  cut_off.set_phase("cut-off");
  EXPECT_THAT(Texts(reader, cut_off), ElementsAre("writer is cut off from the writer"));
}

TEST(EndedHolds, BecomeOneEventEach) {
  Activity activity;
  activity.NoteEndedHold("az1-a holds no log any more");
  activity.Tick({}, kStart);
  activity.Tick({}, kStart + absl::Seconds(1));
  v1::Activity shown;
  activity.Fill(0, &shown);
  ASSERT_EQ(shown.events_size(), 1);
  EXPECT_EQ(shown.events(0).text(), "az1-a holds no log any more");
  EXPECT_TRUE(shown.events(0).is_trouble());
}

TEST(StatusChanges, TellOfStorageNodesOnceForAllTheirSegments) {
  v1::ComputeStatus after = Writer();
  after.mutable_pgs(0)->mutable_members(0)->set_state("down");
  EXPECT_THAT(Texts(Writer(), after), IsEmpty()) << "its other segment answers";
  after.mutable_pgs(1)->mutable_members(0)->set_state("down");
  EXPECT_THAT(Texts(Writer(), after), ElementsAre("az1-a does not answer"));
  EXPECT_THAT(Texts(after, Writer()), ElementsAre("az1-a is back"));

  v1::ComputeStatus damaged = Writer();
  damaged.mutable_pgs(1)->mutable_members(2)->set_state("damaged");
  EXPECT_THAT(Texts(Writer(), damaged), ElementsAre(HasSubstr("az2-a found damaged files")));
  EXPECT_THAT(Texts(damaged, Writer()), ElementsAre("az2-a has repaired its damaged files"));

  v1::ComputeStatus full = Writer();
  full.mutable_pgs(1)->mutable_members(2)->set_state("no-space");
  EXPECT_THAT(Texts(Writer(), full), ElementsAre("az2-a has a full disk"));
  EXPECT_THAT(Texts(full, Writer()), ElementsAre("az2-a has free space again"));
}

TEST(StatusChanges, TellOfReplacementsWhenTheyAreDone) {
  v1::ComputeStatus under_way = Writer();
  for (v1::PgProgress& pg : *under_way.mutable_pgs()) {
    pg.set_membership("1.1");
    pg.add_members()->set_node("az1-c");
    v1::ChangeProgress* change = pg.add_changes();
    change->set_from("az1-a");
    change->set_to("az1-c");
  }
  EXPECT_THAT(Texts(Writer(), under_way), IsEmpty());
  v1::ComputeStatus done = Writer();
  for (v1::PgProgress& pg : *done.mutable_pgs()) {
    pg.set_membership("1.2");
    pg.mutable_members(0)->set_node("az1-c");
  }
  EXPECT_THAT(Texts(under_way, done),
              ElementsAre("az1-a was replaced by az1-c in 2 protection groups"));
  v1::ComputeStatus undone = Writer();
  for (v1::PgProgress& pg : *undone.mutable_pgs()) pg.set_membership("1.2");
  EXPECT_THAT(Texts(under_way, undone), IsEmpty());
}

TEST(Activity, ComparesManyGroupsLessOftenAndMissesNoChange) {
  Activity activity;
  v1::ComputeStatus status = Writer();
  status.set_pg_count(1024);
  activity.Tick(status, kStart);
  v1::ComputeStatus brief = status;
  brief.clear_pgs();
  int brief_ticks = 0;
  for (; !activity.NeedsGroups() && brief_ticks < 100; ++brief_ticks) activity.Tick(brief, kStart);
  EXPECT_EQ(brief_ticks, 4);
  status.mutable_pgs(1)->mutable_members(2)->set_state("no-space");
  activity.Tick(status, kStart);
  v1::Activity all;
  activity.Fill(0, &all);
  ASSERT_EQ(all.events_size(), 2);
  EXPECT_EQ(all.events(1).text(), "az2-a has a full disk");
}

TEST(Activity, SamplesASecondAndForgetsIt) {
  Activity activity;
  activity.NoteCommit(absl::Milliseconds(2));
  activity.NoteCommit(absl::Milliseconds(4));
  activity.NoteLag(absl::Milliseconds(8), 3);
  activity.statements().Note("SELECT 1", absl::Seconds(1), run::Now(), /*is_read=*/true);
  activity.Tick(Writer(), kStart);
  activity.Tick(Writer(), kStart + absl::Seconds(1));
  v1::Activity all;
  activity.Fill(0, &all);
  ASSERT_EQ(all.samples_size(), 2);
  EXPECT_EQ(all.samples(0).commits(), 2u);
  EXPECT_EQ(all.samples(0).reads(), 1u);
  EXPECT_NEAR(all.samples(0).commit_p50_ms(), 2, 0.1);
  EXPECT_NEAR(all.samples(0).commit_p99_ms(), 4, 0.1);
  EXPECT_NEAR(all.samples(0).lag_p99_ms(), 8, 0.2);
  EXPECT_EQ(all.samples(1).commits(), 0u);
  EXPECT_EQ(all.samples(1).reads(), 0u);
  EXPECT_FALSE(all.samples(1).has_commit_p50_ms());
  EXPECT_FALSE(all.samples(1).has_lag_p50_ms());
  ASSERT_EQ(all.statements_size(), 1);
  EXPECT_EQ(all.statements(0).shape(), "SELECT ?");
  EXPECT_EQ(all.events_size(), 1);

  v1::Activity rest;
  activity.Fill(absl::ToUnixMillis(kStart), &rest);
  EXPECT_EQ(rest.samples_size(), 1);
  EXPECT_EQ(rest.events_size(), 0);
}

TEST(Activity, IsBounded) {
  Activity activity;
  for (int i = 0; i < 2000; ++i) activity.Tick(Writer(i + 1), kStart + absl::Seconds(i));
  v1::Activity all;
  activity.Fill(0, &all);
  EXPECT_EQ(all.samples_size(), static_cast<int>(Activity::kSamples));
  EXPECT_EQ(all.events_size(), static_cast<int>(Activity::kEvents));
  EXPECT_THAT(all.events(99).text(), HasSubstr("epoch 2000"));
}

}  // namespace
}  // namespace sextant::server
