// Volume: reading, holding moments, following the log and appending, across changes of the writer.
#include "client/volume.h"

#include <atomic>
#include <future>
#include <map>
#include <mutex>
#include <vector>

#include "client/volume_calls.h"
#include "common/run/clock.h"
#include "common/run/thread.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/volume_nodes_testing.h"

namespace sextant::client {
namespace {

using testing::StatusIs;

// Writes until what lies below is collected: an unheld commit can be read no longer.
#define AWAIT_COLLECTED(lsn)                        \
  while (volume_.ReadPage(1, uint64_t{lsn}).ok()) { \
    Put(2, std::to_string(++count_));               \
  }                                                 \
  EXPECT_THAT(volume_.ReadPage(1, uint64_t{lsn}), StatusIs(absl::StatusCode::kOutOfRange))

TEST_F(VolumeTest, TellsFactsAndReadsPages) {
  const uint64_t first = Put(1, "one");
  const auto held = volume_.Hold();
  const uint64_t second = Put(1, "two");
  const absl::StatusOr<VolumeFacts> facts = volume_.Facts();
  ASSERT_OK(facts.status());
  EXPECT_EQ(facts->page_bytes, 4096u);
  EXPECT_EQ(facts->page_count, 64u);
  EXPECT_EQ(facts->volume, cluster_->writer().volume().value());
  EXPECT_EQ(facts->vdl, second);
  const absl::StatusOr<Page> page = volume_.ReadPage(1);
  EXPECT_EQ(Start(page, 3), "two");
  EXPECT_EQ(page->lsn, second);
  EXPECT_EQ(Start(volume_.ReadPage(1, first), 3), "one");
  EXPECT_EQ(volume_.ReadPage(5)->bytes, std::string(4096, '\0'));
  EXPECT_THAT(volume_.ReadPage(64), StatusIs(absl::StatusCode::kOutOfRange));
}

TEST_F(VolumeTest, AHeldMomentStaysReadable) {
  const uint64_t before = Put(1, "one"), at = Put(1, "two");
  absl::StatusOr<std::unique_ptr<ReadPoint>> held = volume_.Hold();
  ASSERT_OK(held.status());
  EXPECT_EQ((*held)->lsn(), at);
  Put(1, "three");
  AWAIT_COLLECTED(before);
  EXPECT_EQ(Start(volume_.ReadPage(1, **held), 3), "two");
  EXPECT_OK((*held)->status());
  *held = nullptr;
  AWAIT_COLLECTED(at);
}

TEST_F(VolumeTest, AMomentIsFoundByLsnAndByTime) {
  const uint64_t first = Put(1, "one");
  const auto held = volume_.Hold();
  const uint64_t second = Put(1, "two");
  EXPECT_EQ((*volume_.Hold({.lsn = first}))->lsn(), first);
  EXPECT_EQ((*volume_.Hold({.time = absl::Now() + absl::Hours(1)}))->lsn(), second);
  EXPECT_THAT(volume_.Hold({.lsn = second + 1}), StatusIs(absl::StatusCode::kOutOfRange));
  EXPECT_THAT(volume_.Hold({.time = absl::UnixEpoch()}), StatusIs(absl::StatusCode::kOutOfRange));
  EXPECT_THAT(volume_.Scan({.lsn = 0}, nullptr), StatusIs(absl::StatusCode::kOutOfRange));
}

TEST_F(VolumeTest, AHoldGoesOnAtTheNextWriter) {
  const uint64_t before = Put(1, "one"), at = Put(1, "two");
  const auto held = volume_.Hold();
  ASSERT_OK(held.status());
  Lead(&b_);
  Put(1, "three");
  EXPECT_EQ(Start(volume_.ReadPage(1, **held), 3), "two");
  EXPECT_EQ((*held)->lsn(), at);
  EXPECT_OK((*held)->status());
  EXPECT_LT(before, at);
}

// The condition of errors.md under which a second attempt is safe.
TEST_F(VolumeTest, OnlyAConditionOnAChangedPageStopsASecondAttempt) {
  const uint64_t leader = Put(1, "leader");
  const std::vector<PageEdit> checks = {{.page = 1, .base_lsn = leader},
                                        {.page = 2, .ranges = {{.bytes = "x=1"}}}};
  ASSERT_OK(volume_.Append(checks));
  const uint64_t version = Put(2, "x=2");
  const std::vector<PageEdit> changes = {
      {.page = 2, .ranges = {{.bytes = "x=3"}}, .base_lsn = version}};
  ASSERT_OK(volume_.Append(changes));
  EXPECT_THAT(volume_.Append(changes), StatusIs(absl::StatusCode::kAborted));
  EXPECT_OK(volume_.Append(checks));
}

TEST_F(VolumeTest, ANodeThatCannotHoldSaysSo) {
  v1::VolumeService::Service other;  // which knows none of the calls
  const auto server = rpc::Server::Start({.metrics_listen = ""}, {&other}, nullptr);
  ASSERT_OK(server.status());
  Volume volume({(*server)->address()});
  EXPECT_THAT(volume.Hold(), StatusIs(absl::StatusCode::kUnimplemented));
}

// Otherwise the last attempt would replace the node's refusal by "no compute node answers".
TEST_F(VolumeTest, ALiveNodeIsReachedWhenNoPatienceIsLeft) {
  VolumeCalls calls({a_.address()}, {});
  EXPECT_OK(calls.Connect(Preference::kWriter, run::Now(), [] { return false; }).status());
}

TEST_F(VolumeTest, ScansAllPagesAsOfAMoment) {
  Put(1, "one");
  const uint64_t at = Put(100, "hundred");
  const auto held = volume_.Hold();
  Put(1, "later");
  std::map<uint64_t, std::string> pages;
  const absl::StatusOr<uint64_t> scanned =
      volume_.Scan({.lsn = at}, [&](uint64_t page, std::string_view bytes) {
        EXPECT_EQ(page, pages.size());
        pages[page] = bytes.substr(0, 3);
        EXPECT_EQ(bytes.size(), 4096u);
        return true;
      });
  ASSERT_OK(scanned.status());
  EXPECT_EQ(*scanned, at);
  EXPECT_EQ(pages.size(), 128u);  // two groups of 64
  EXPECT_EQ(pages[1], "one");
  EXPECT_EQ(pages[100], "hun");
  int taken = 0;
  EXPECT_OK(volume_.Scan({}, [&](uint64_t, std::string_view) { return ++taken < 3; }).status());
  EXPECT_EQ(taken, 3);
}

TEST_F(VolumeTest, ReadsSomePagesAtOnce) {
  Put(3, "three");
  const uint64_t at = Put(5, "five");
  const auto held = volume_.Hold();
  Put(3, "later");
  std::map<uint64_t, std::string> pages;
  const auto take = [&](uint64_t page, std::string_view bytes) {
    pages[page] = bytes.substr(0, 4);
    return true;
  };
  EXPECT_OK(volume_.ReadPages(3, 3, at, take));
  const std::string zeros(4, '\0');
  EXPECT_EQ(pages, (std::map<uint64_t, std::string>{{3, "thre"}, {4, zeros}, {5, "five"}}));
  pages.clear();
  EXPECT_OK(volume_.ReadPages(volume_.Facts()->page_count - 2, 10, at, take));
  EXPECT_EQ(pages.size(), 2u);  // the volume ends there
  int taken = 0;
  EXPECT_OK(volume_.ReadPages(3, 3, at, [&](uint64_t, std::string_view) { return ++taken < 2; }));
  EXPECT_EQ(taken, 2);
  EXPECT_THAT(volume_.ReadPages(3, 3, at + 1000, take), StatusIs(absl::StatusCode::kOutOfRange));
}

TEST_F(VolumeTest, ATailGoesOnAtTheNextWriter) {
  const uint64_t first = Put(1, "one"), second = Put(2, "two");
  const std::unique_ptr<LogTail> tail = volume_.Tail(0);
  std::string page(4096, '\0');
  absl::StatusOr<MiniTransaction> next = tail->Next();
  ASSERT_OK(next.status());
  EXPECT_EQ(next->lsn, first);
  ASSERT_EQ(next->records.size(), 1u);
  EXPECT_EQ(next->records[0].page, 1u);
  ASSERT_OK(ApplyTo(&page, next->records[0]));
  EXPECT_EQ(page.substr(0, 3), "one");
  Lead(&b_);
  const uint64_t third = Put(3, "three");
  EXPECT_EQ(tail->Next()->lsn, second);
  EXPECT_EQ(tail->Next()->lsn, third);
  auto waiting = std::async(std::launch::async, [&] { return tail->Next().status(); });
  tail->Cancel();
  EXPECT_THAT(waiting.get(), StatusIs(absl::StatusCode::kCancelled));
}

class AppendTest : public VolumeTest, public ::testing::WithParamInterface<AppendTransport> {
 protected:
  AppendTest() : VolumeTest(/*has_channel=*/GetParam() == AppendTransport::kChannel) {}
  void TearDown() override { EXPECT_EQ(volume_.append_transport(), GetParam()); }
};

INSTANTIATE_TEST_SUITE_P(Transports, AppendTest,
                         ::testing::Values(AppendTransport::kChannel, AppendTransport::kGrpc),
                         [](const auto& info) { return info.index == 0 ? "Channel" : "Grpc"; });

TEST_P(AppendTest, AnAppendIsAllOrNothing) {
  const uint64_t base = Put(1, "one");
  const uint64_t now = Put(1, "two");
  const auto both = [](uint64_t lsn) {
    return std::vector<PageEdit>{
        {.page = 1, .ranges = {{.offset = 0, .bytes = "new"}}, .base_lsn = lsn},
        {.page = 2, .image = std::string(4096, 'x')}};
  };
  const absl::Status refused = volume_.Append(both(base)).status();
  EXPECT_THAT(refused, StatusIs(absl::StatusCode::kAborted));
  EXPECT_EQ(InfoOf(refused).outcome, Outcome::kNotCommitted);
  EXPECT_EQ(volume_.ReadPage(2)->lsn, 0u);
  EXPECT_OK(volume_.Append(both(now)).status());
  EXPECT_EQ(Start(volume_.ReadPage(1), 3), "new");
  EXPECT_EQ(Start(volume_.ReadPage(2), 3), "xxx");
  EXPECT_THAT(volume_.Append({}), StatusIs(absl::StatusCode::kInvalidArgument));
  const std::vector<PageEdit> large = {{.page = 1, .image = std::string(16 << 20, 'x')}};
  EXPECT_THAT(volume_.Append(large), StatusIs(absl::StatusCode::kInvalidArgument));
  absl::Status told;
  volume_.AppendAsync(large, [&](const absl::StatusOr<uint64_t>& lsn) { told = lsn.status(); });
  EXPECT_THAT(told, StatusIs(absl::StatusCode::kInvalidArgument));
  EXPECT_THAT(volume_.Append({{.page = kMostPages, .image = std::string(4096, 'x')}}),
              StatusIs(absl::StatusCode::kOutOfRange));
}

TEST_P(AppendTest, AppendsAndReadsFollowTheWriter) {
  Put(1, "one");
  Lead(&b_);
  Put(1, "two");
  Lead(&a_);
  EXPECT_EQ(Start(volume_.ReadPage(1), 3), "two");
}

TEST_P(AppendTest, WhatMayYetBecomeDurableIsUnknown) {
  Volume hasty({a_.address()}, {.append_timeout = absl::Milliseconds(50)});
  Put(1, "the page is cached from here on");
  for (const char* node : {"az1-a", "az2-a", "az3-a"}) cluster_->SetConnected(node, false);
  const std::vector<PageEdit> late = {{.page = 1, .ranges = {{.offset = 0, .bytes = "late"}}}};
  EXPECT_TRUE(IsOutcomeUnknown(hasty.Append(late).status()));
  std::promise<absl::Status> done;
  hasty.AppendAsync(late,
                    [&](const absl::StatusOr<uint64_t>& lsn) { done.set_value(lsn.status()); });
  EXPECT_TRUE(IsOutcomeUnknown(done.get_future().get()));
  for (const char* node : {"az1-a", "az2-a", "az3-a"}) cluster_->SetConnected(node, true);
}

// Takes results of AppendAsync, and waits for as many as were asked for.
class Results {
 public:
  Volume::Appended Take() {
    const size_t number = asked_++;
    return [this, number](const absl::StatusOr<uint64_t>& lsn) {
      std::lock_guard lock(mutex_);
      EXPECT_EQ(number, all_.size()) << "answers come in the order of the calls";
      all_.push_back(lsn);
      came_.notify_all();
    };
  }
  std::vector<absl::StatusOr<uint64_t>> All() {
    std::unique_lock lock(mutex_);
    came_.wait(lock, [this] { return all_.size() == asked_; });
    return all_;
  }

 private:
  std::atomic<size_t> asked_{0};
  std::mutex mutex_;
  run::Condition came_;
  std::vector<absl::StatusOr<uint64_t>> all_;
};

TEST_P(AppendTest, ManyAppendsAreUnderWayInOrder) {
  Results results;
  for (int i = 0; i < 1000; ++i) {
    const uint64_t page = i == 500 ? 999 : 1;  // which there is not
    volume_.AppendAsync({{.page = page, .ranges = {{.offset = 0, .bytes = Text(1000 + i)}}}},
                        results.Take());
  }
  uint64_t last = 0;
  const auto all = results.All();
  for (size_t i = 0; i < all.size(); ++i) {
    if (i == 500) {
      EXPECT_THAT(all[i], StatusIs(absl::StatusCode::kOutOfRange));
      continue;
    }
    ASSERT_OK(all[i].status());
    EXPECT_GT(*all[i], last);
    last = *all[i];
  }
  EXPECT_EQ(Start(volume_.ReadPage(1), 4), "1999");
}

// Nothing is answered while the lock is held, so more gathers than a window of either kind.
TEST_P(AppendTest, AnyNumberMayWaitAndAVolumeAnswersThemBeforeItEnds) {
  Put(1, "first");
  for (const size_t size : {size_t{8}, size_t{4096}}) {
    Results results;
    {
      Volume volume({a_.address()});
      volume.AppendAsync({{.page = 1}}, results.Take());
      ASSERT_OK(results.All()[0].status());  // its stream is open
      const auto guard = cluster_->write_lock().AcquireBlocking(embedded::kLong);
      for (int i = 0; i < 5000; ++i) {
        std::string bytes = Text(10'000 + i);
        bytes.resize(size);
        volume.AppendAsync({{.page = 1, .ranges = {{.offset = 0, .bytes = bytes}}},
                            {.page = 2, .ranges = {{.offset = 0, .bytes = bytes}}}},
                           results.Take());
      }
    }
    for (const absl::StatusOr<uint64_t>& lsn : results.All()) ASSERT_OK(lsn.status());
    EXPECT_EQ(Start(volume_.ReadPage(2), 5), "14999");
  }
}

TEST_P(AppendTest, ACallbackMayAppend) {
  std::promise<void> last;
  int count = 0;
  Volume::Appended next = [&](const absl::StatusOr<uint64_t>& lsn) {
    EXPECT_OK(lsn.status());
    if (++count > 100) return last.set_value();
    volume_.AppendAsync({{.page = 1, .ranges = {{.offset = 0, .bytes = Text(count)}}}}, next);
  };
  next(0);
  last.get_future().wait();
  EXPECT_EQ(Start(volume_.ReadPage(1), 3), "100");
}

// Each append is told truly: what is acknowledged is there once, what is refused is not there.
TEST_P(AppendTest, AppendsUnderWayFollowTheWriterAndNoneIsDoneTwice) {
  Results results;
  constexpr uint64_t kCount = 3000;
  for (uint64_t i = 0; i < kCount; ++i) {
    volume_.AppendAsync({{.page = i % 100, .ranges = {{.offset = 0, .bytes = Text(10'000 + i)}}}},
                        results.Take());
    if (i == 1000) Lead(&b_);
    if (i == 2000) Lead(&a_);
  }
  const auto all = results.All();
  const std::unique_ptr<LogTail> tail = volume_.Tail(0);
  std::map<std::string, uint64_t> found;  // by what was written, its LSN
  const uint64_t end = Put(101, "end");
  std::vector<std::string> pages(kMostPages, std::string(4096, '\0'));
  for (uint64_t lsn = 0; lsn < end;) {
    const absl::StatusOr<MiniTransaction> next = tail->Next();
    ASSERT_OK(next.status());
    lsn = next->lsn;
    std::string& page = pages[next->records[0].page];
    ASSERT_OK(ApplyTo(&page, next->records[0]));
    EXPECT_TRUE(found.emplace(page.substr(0, 5), lsn).second) << "twice: " << page.substr(0, 5);
  }
  uint64_t acknowledged = 0;
  for (uint64_t i = 0; i < kCount; ++i) {
    const auto there = found.find(Text(10'000 + i));
    if (all[i].ok()) {
      ++acknowledged;
      ASSERT_NE(there, found.end()) << i;
      EXPECT_EQ(there->second, *all[i]);
    } else if (!IsOutcomeUnknown(all[i].status())) {
      EXPECT_EQ(there, found.end()) << i << ": " << all[i].status();
    }
  }
  EXPECT_GT(acknowledged, 0u);
}

}  // namespace
}  // namespace sextant::client
