// Reads that take long: what they keep of the log is known, and they are ended at an age, on the
// writer and on readers; never the newest state, nor what time travel keeps anyway, nor work that
// makes progress.
// When disks are nearly full, the log's budget ends them and all other holds.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <mutex>

#include "common/base/text.h"
#include "compute-node/volume/log_tail.h"
#include "tests/support/await.h"
#include "tests/support/embedded/embedded_cluster.h"
#include "tests/support/embedded/embedded_testing.h"

namespace sextant::embedded {
namespace {

using testing::Await;
using ::testing::HasSubstr;

constexpr PageNo kPage(7);

class LongReadTest : public ::testing::Test {
 protected:
  virtual void AdjustWriter(compute::WriterVolumeOptions* /*options*/) {}
  void Start(absl::Duration max_snapshot_age, absl::Duration retain = absl::ZeroDuration()) {
    EmbeddedOptions options;
    options.geometry = {.page_bytes = 4096, .pages_per_pg = 256, .pg_count = 1};
    options.adjust_writer = [=, this](compute::WriterVolumeOptions* o) {
      o->max_snapshot_age = max_snapshot_age;
      o->retain = retain;
      o->read_point_grace = absl::Milliseconds(20);
      o->large_held_bytes = 1;
      o->name_sessions = [this] { return Text("warning ", ++warnings_); };
      AdjustWriter(o);
    };
    options.adjust_storage = CollectEagerly;
    options.adjust_reader = [](compute::ReaderVolumeOptions* o) {
      o->read_point_grace = absl::Milliseconds(20);
    };
    auto cluster = EmbeddedCluster::Create(std::move(options));
    ASSERT_TRUE(cluster.ok()) << cluster.status();
    cluster_ = *std::move(cluster);
    ASSERT_EQ(cluster_->StartNodes(), absl::OkStatus());
    ASSERT_EQ(cluster_->StartWriter(kLong), absl::OkStatus());
    Write('a');
    ASSERT_EQ(cluster_->StartReader("reader-1", kLong), absl::OkStatus());
  }

  compute::WriterVolume& writer() { return cluster_->writer(); }
  compute::ReaderVolume& reader() { return cluster_->reader("reader-1"); }

  void Write(char letter) {
    const auto view = writer().OpenView(writer().head());
    ASSERT_TRUE(view.ok()) << view.status();
    const auto base = writer().ReadPage(**view, kPage);
    ASSERT_TRUE(base.ok()) << base.status();
    ASSERT_TRUE(writer().Append({{kPage, *base, std::string(4096, letter)}}).ok());
    ASSERT_EQ(writer().Drain(kLong), absl::OkStatus());
  }
  static std::unique_ptr<compute::ReadView> ViewOf(compute::PageVolume& volume) {
    auto view = volume.OpenView(volume.vdl());
    EXPECT_TRUE(view.ok()) << view.status();
    return *std::move(view);
  }
  static void ExpectTooOld(const absl::Status& status) {
    EXPECT_EQ(status.code(), absl::StatusCode::kOutOfRange);
    EXPECT_THAT(std::string(status.message()), HasSubstr("snapshot too old"));
  }

  std::atomic<int> warnings_{0};
  std::unique_ptr<EmbeddedCluster> cluster_;
};

TEST_F(LongReadTest, IsEndedAtItsAgeOnTheWriterAndOnReaders) {
  Start(absl::Milliseconds(300));
  const auto here = ViewOf(writer()), there = ViewOf(reader());
  Write('b');
  ASSERT_TRUE(Await([&] { return !writer().CheckView(*here).ok(); }));
  ASSERT_TRUE(Await([&] { return !reader().CheckView(*there).ok(); }));
  ExpectTooOld(writer().CheckView(*here));
  ExpectTooOld(writer().ReadPage(*here, kPage).status());
  ExpectTooOld(reader().ReadPage(*there, kPage).status());
  // Nothing is held for them any more, though they are still open.
  ASSERT_TRUE(Await([&] { return writer().status().progress.pgmrpl == writer().vdl(); }));
  EXPECT_GT(warnings_, 0);
  EXPECT_EQ((*writer().ReadPage(*ViewOf(writer()), kPage))->bytes[0], 'b');
}

TEST_F(LongReadTest, ProgressRenewsItUntilTheProgressStops) {
  constexpr absl::Duration kAge = absl::Seconds(3);  // longer than a stall of a busy machine
  Start(kAge);
  for (compute::ServedVolume* volume : std::vector<compute::ServedVolume*>{&writer(), &reader()}) {
    const auto forgotten = ViewOf(writer());
    Write('b');
    ASSERT_TRUE(Await([&] { return volume->vdl() == writer().vdl(); }));
    const auto working = ViewOf(*volume);
    Write('c');
    ASSERT_TRUE(Await([&] {
      working->Renew("a scan");
      return writer().HeldAbove(working->read_point()).age > 2 * kAge;
    }));
    EXPECT_EQ((*volume->ReadPage(*working, kPage))->bytes[0], 'b');
    EXPECT_EQ(volume->OpenRenewals().at(working->read_point()).work, "a scan");
    ExpectTooOld(writer().CheckView(*forgotten));
    ASSERT_TRUE(Await([&] { return !volume->CheckView(*working).ok(); }));
    working->Renew("too late");
    ASSERT_TRUE(Await([&] { return writer().status().progress.pgmrpl == writer().vdl(); }));
  }
}

TEST_F(LongReadTest, ARenewedPointOutlastsItsViewForTheRetention) {
  constexpr absl::Duration kRetain = absl::Seconds(3);
  Start(absl::Hours(1), kRetain);
  auto working = ViewOf(writer());
  const Lsn point = working->read_point();
  Write('b');
  ASSERT_TRUE(Await([&] { return writer().HeldAbove(point).age > kRetain + absl::Seconds(1); }));
  working->Renew("a scan");
  const absl::Duration age = writer().HeldAbove(point).age;
  ASSERT_TRUE(Await([&] { return writer().HeldAbove(point).age > age; }));  // It has ticked.
  working = nullptr;
  EXPECT_EQ(writer().OpenView(point).status(), absl::OkStatus());
  ASSERT_TRUE(Await([&] { return writer().status().progress.pgmrpl > point; }));
}

TEST_F(LongReadTest, TheNewestIsNeverTooOld) {
  Start(absl::Milliseconds(50));
  const auto here = ViewOf(writer()), there = ViewOf(reader());
  Write('b');
  const auto newest = ViewOf(writer());
  // The others are ended; this one stays for many times as long.
  ASSERT_TRUE(Await([&] { return !writer().CheckView(*here).ok(); }));
  const absl::Time since = absl::Now();
  ASSERT_TRUE(Await([&] { return absl::Now() - since > absl::Milliseconds(300); }));
  EXPECT_EQ(writer().CheckView(*newest), absl::OkStatus());
  EXPECT_EQ((*writer().ReadPage(*newest, kPage))->bytes[0], 'b');
}

TEST_F(LongReadTest, WhatTimeTravelKeepsIsNotTooOld) {
  Start(absl::Milliseconds(50), /*retain=*/absl::Minutes(10));
  const auto here = ViewOf(writer());
  Write('b');
  ASSERT_TRUE(
      Await([&] { return writer().HeldAbove(here->read_point()).age > absl::Milliseconds(300); }));
  EXPECT_EQ((*writer().ReadPage(*here, kPage))->bytes[0], 'a');
}

TEST_F(LongReadTest, WhatItKeepsIsKnownAndWarnedOfOnce) {
  Start(absl::Hours(1));
  const auto there = ViewOf(reader());
  int writes = 0;
  ASSERT_TRUE(Await([&] {
    Write(static_cast<char>('b' + ++writes % 20));
    const compute::VolumeStatus status = writer().status();
    return warnings_ > 0 && status.held.bytes > 10 * 4096 &&
           status.readers.at(0).held.bytes > 10 * 4096 &&
           reader().HeldAbove(there->read_point()).bytes > 10 * 4096;
  }));
  EXPECT_EQ(warnings_, 1);
  EXPECT_EQ((*reader().ReadPage(*there, kPage))->bytes[0], 'a');
}

class HoldBudgetTest : public LongReadTest {
 protected:
  void SetUp() override { Start(absl::Hours(1)); }
  void TearDown() override { cluster_ = nullptr; }  // Its timers use `events_`.
  void AdjustWriter(compute::WriterVolumeOptions* options) override {
    UseSmallLogBudget(options);
    options->followers.hold = absl::Hours(1);
    options->on_hold_ended = [this](const std::string& text) {
      const std::lock_guard lock(mutex_);
      events_ += text + "\n";
    };
  }

  void WriteBeyondBudget() {
    for (int i = 0; i < 64; ++i) Write(i % 2 == 0 ? 'b' : 'c');
    ASSERT_GT(writer().status().counters.redo_bytes, 12 * kSmallRoomKept);
  }
  bool AwaitEvent(const std::string& holder) {
    return Await([&] {
      const std::lock_guard lock(mutex_);
      return events_.find(holder) != std::string::npos;
    });
  }
  static char LetterAt(compute::PageVolume& volume, const compute::ReadView& view) {
    const auto page = volume.ReadPage(view, kPage);
    EXPECT_TRUE(page.ok()) << page.status();
    return page.ok() ? (*page)->bytes[0] : '?';
  }

  std::mutex mutex_;
  std::string events_;
};

TEST_F(HoldBudgetTest, AnAbsentMemberLosesItsHoldFirstAndIsRebuilt) {
  auto snapshot = ViewOf(writer());
  const Lsn left_at = writer().vdl();
  cluster_->KillNode("az3-b");
  WriteBeyondBudget();
  cluster_->SetRoom(8 * kSmallRoomKept);
  ASSERT_TRUE(AwaitEvent("storage node az3-b"));
  EXPECT_GT(writer().status().counters.ended_member_holds, 0u);
  EXPECT_EQ(writer().status().counters.ended_read_holds, 0u);
  EXPECT_EQ(LetterAt(writer(), *snapshot), 'a');

  snapshot = nullptr;
  ASSERT_TRUE(Await([&] { return IsCollectedBeyond(cluster_.get(), left_at); }));
  ASSERT_EQ(cluster_->StartNode("az3-b"), absl::OkStatus());
  ASSERT_TRUE(
      Await([&] { return cluster_->node("az3-b").Status().segments.at(0).scl == writer().vdl(); }));
  // The write quorum now needs the member that has returned.
  cluster_->KillNode("az1-a");
  cluster_->KillNode("az1-b");
  Write('d');
}

TEST_F(HoldBudgetTest, WorkThatMakesProgressEndsTooAndIsNamed) {
  const auto working = ViewOf(writer());
  WriteBeyondBudget();
  ASSERT_TRUE(Await([&] {
    working->Renew("a scan");
    return !writer().OpenRenewals().empty();
  }));
  cluster_->SetRoom(3 * kSmallRoomKept);
  ASSERT_TRUE(Await([&] {
    working->Renew("a scan");
    return !writer().CheckView(*working).ok();
  }));
  ASSERT_TRUE(AwaitEvent("no longer kept for a scan"));
  EXPECT_THAT(std::string(writer().CheckView(*working).message()), HasSubstr("more free space"));
}

TEST_F(HoldBudgetTest, TheOldestReadsEndAndYoungerOnesSurvive) {
  const auto old_here = ViewOf(writer()), old_there = ViewOf(reader());
  writer().KeepForConsumers(writer().vdl());
  WriteBeyondBudget();
  const Lsn before_young = writer().vdl();
  Write('x');
  ASSERT_TRUE(Await([&] { return reader().vdl() == writer().vdl(); }));
  // The writer has one read point for this view, the reader's old view and the consumer.
  const auto young_there = ViewOf(reader());
  // The writer samples the size of its log, and needs a sample of this commit.
  ASSERT_TRUE(Await([&] { return writer().HeldAbove(before_young).age > absl::Seconds(1); }));
  Write('y');
  const auto young_here = ViewOf(writer());
  Write('z');

  cluster_->SetRoom(3 * kSmallRoomKept);
  ASSERT_TRUE(AwaitEvent("the oldest snapshot"));
  ASSERT_TRUE(AwaitEvent("a read at reader-1"));
  ASSERT_TRUE(AwaitEvent("the consumer"));
  EXPECT_GT(writer().status().counters.ended_read_holds, 0u);
  ASSERT_TRUE(Await([&] { return !reader().CheckView(*old_there).ok(); }));
  ExpectTooOld(writer().ReadPage(*old_here, kPage).status());
  ExpectTooOld(reader().ReadPage(*old_there, kPage).status());
  ASSERT_TRUE(Await([&] { return IsCollectedBeyond(cluster_.get(), old_here->read_point()); }));
  EXPECT_EQ(compute::LogTail(&writer(), old_here->read_point()).Next({}).status().code(),
            absl::StatusCode::kOutOfRange);

  // The ended views hold nothing, although they are still open.
  writer().KeepForConsumers(std::nullopt);
  ASSERT_TRUE(
      Await([&] { return writer().status().progress.pgmrpl >= young_there->read_point(); }));
  EXPECT_EQ(writer().status().progress.pgmrpl, young_there->read_point());
  EXPECT_EQ(LetterAt(reader(), *young_there), 'x');
  EXPECT_EQ(LetterAt(writer(), *young_here), 'y');
}

}  // namespace
}  // namespace sextant::embedded
