// The watchdog, the check of waits and the log queue, with real threads. Tests that end a process,
// or change it for good, run in a process of their own.
#include "common/rpc/server_watchdog.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <grpcpp/alarm.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <functional>
#include <future>
#include <list>
#include <map>
#include <optional>
#include <string>

#include "common/base/check.h"
#include "common/rpc/grpc_probe.h"
#include "common/rpc/log_queue.h"
#include "common/rpc/logging.h"
#include "common/rpc/own_threads.h"
#include "common/run/outcome.h"
#include "common/run/timer_queue.h"
#include "common/run/watchdog.h"
#include "common/run/worker_pool.h"
#include "tests/support/await.h"

namespace sextant::rpc {
namespace {

using testing::Await;
using ::testing::ExitedWithCode;
using ::testing::KilledBySignal;

bool IsReported(const std::string& part) { return std::ranges::count(run::StuckParts(), part) > 0; }

[[noreturn]] void Hang() {
  while (true) pause();
}

// Calls `callback` on one of gRPC's callback threads.
class LameCall {
 public:
  explicit LameCall(const std::function<void()>& callback) {
    grpc::GenericStub(channel_).UnaryCall(&context_, "/none", {}, &request_, &response_,
                                          [callback](const grpc::Status&) { callback(); });
  }

 private:
  const std::shared_ptr<grpc::Channel> channel_ = grpc::CreateChannel("", nullptr);
  grpc::ClientContext context_;
  const grpc::Slice empty_;
  const grpc::ByteBuffer request_{&empty_, 1};
  grpc::ByteBuffer response_;
};

class WatchdogTest : public ::testing::Test {
 protected:
  void TearDown() override { run::SetStuckParts({}, false); }

  void StartProbe() {
    probe_.Start("grpc-probe", [probe = GrpcProbe()]() mutable {
      probe.PassTokens();
      return absl::Milliseconds(10);
    });
  }
  void ExpectReportedUntilReleased(const std::string& part) {
    EXPECT_TRUE(Await([&] { return IsReported(part); }));
    EXPECT_THAT(std::string(run::CheckNothingIsStuck().message()), ::testing::HasSubstr(part));
    release_.set_value();
    EXPECT_TRUE(Await([&] { return !IsReported(part); }));
  }

  const ServerWatchdog watchdog_{{.folder = "/data",
                                  .interval = absl::Milliseconds(50),
                                  .report_after = absl::Milliseconds(1200),
                                  .exit_after = absl::InfiniteDuration()}};
  std::promise<void> release_;
  const std::function<void()> block_ = [released = release_.get_future().share()] {
    released.wait();
  };
  run::PeriodicTask probe_;
};

TEST_F(WatchdogTest, NamesATimerQueueButNotLongWorkThatBeganEarlier) {
  run::WorkerPool pool("reads", 1, /*max_queued=*/8);
  std::atomic<int> begun = 0;
  for (int i = 0; i < 2; ++i) pool.Post([&] { ++begun, block_(); });
  run::Thread loop("loop", [&] {
    const run::Watched outer(run::Task::kEventLoop);
    const run::Watched inner(run::Task::kLongWork);
    ++begun;
    block_();
  });
  ASSERT_TRUE(Await([&] { return begun == 2; }));
  run::TimerQueue timers;
  timers.After(absl::Seconds(1), block_);
  EXPECT_TRUE(Await([] { return IsReported("thread timers"); }));
  EXPECT_FALSE(IsReported("thread loop") || IsReported("thread reads") || run::IsDiskStuck());
  ExpectReportedUntilReleased("thread timers");
  loop.join();
}

TEST_F(WatchdogTest, NamesTheDiskAndNotTheLoopThatSyncs) {
  run::Thread loop("loop", [&] {
    const run::Watched outer(run::Task::kEventLoop);
    const run::Watched inner(run::Task::kDisk);
    block_();
  });
  EXPECT_TRUE(Await(run::IsDiskStuck));
  EXPECT_THAT(run::StuckParts(), ::testing::ElementsAre("disk /data"));
  ExpectReportedUntilReleased("disk /data");
  loop.join();
}

TEST_F(WatchdogTest, NamesGrpcsExecutorIfOneOfItsThreadsIsBlocked) {
  grpc::Alarm alarm;
  alarm.Set(gpr_inf_past(GPR_CLOCK_MONOTONIC), [block = block_](bool) { block(); });
  StartProbe();
  ExpectReportedUntilReleased("pool grpc-executor");
}

TEST_F(WatchdogTest, NamesGrpcsCallbackThreadsIfAllAreBlocked) {
  constexpr int kMostCallbackThreads = 16;
  std::atomic<int> ended = 0;
  std::list<LameCall> calls;
  for (int i = 0; i < kMostCallbackThreads; ++i) calls.emplace_back([&] { block_(), ++ended; });
  StartProbe();
  ExpectReportedUntilReleased("pool grpc-callbacks");
  EXPECT_TRUE(Await([&] { return ended == kMostCallbackThreads; }));
}

TEST_F(WatchdogTest, TheThreadThatSamplesIsNoSignOfLoad) {
  const std::map<int, OwnThread> threads = ReadOwnThreads();
  EXPECT_FALSE(threads.empty());
  EXPECT_FALSE(threads.contains(gettid()));
}

TEST_F(WatchdogTest, ARefreshReadsAStateOnlyAfterItsThreadHasComeToRest) {
  using State = run::ThreadSample::State;
  std::map<int, OwnThread> threads = ReadOwnThreads();
  std::atomic<int> id = 0;
  std::atomic<bool> spins = true;
  const auto state = [&]() -> std::optional<State> {
    threads = RefreshOwnThreads(threads);
    return threads.contains(id) ? std::optional(threads.at(id).sample.state) : std::nullopt;
  };
  run::Thread thread("spinner", [&] {
    while (spins) id = gettid();
    block_();
  });
  EXPECT_TRUE(Await([&] { return state() == State::kUnknown; }));
  spins = false;
  EXPECT_TRUE(Await([&] { return state() == State::kSleeping; }));
  release_.set_value();
  thread.join();
  EXPECT_TRUE(Await([&] { return !state().has_value(); }));
}

class EndOfProcessTest : public ::testing::Test {
 protected:
  void SetUp() override { GTEST_FLAG_SET(death_test_style, "threadsafe"); }

  static void BeginLog() { SEXTANT_CHECK(SetUpLogging({.process = "p"}).ok()); }
  static void BeginLogToAFullPipe() {
    std::array<int, 2> ends{};
    SEXTANT_CHECK(pipe(ends.data()) == 0 && dup2(ends[1], STDERR_FILENO) >= 0);
    BeginLog();
    for (int i = 0; i < 100; ++i) spdlog::info(std::string(100'000, 'x'));
    SEXTANT_CHECK(DroppedLogLines() > 0);
  }
  static void LogManyLines() {
    BeginLog();
    for (int i = 1; i <= 2000; ++i) spdlog::info("line {}", i);
  }
  static void GetStuck() {
    const ServerWatchdog watchdog({.interval = absl::Milliseconds(20),
                                   .report_after = absl::Milliseconds(40),
                                   .exit_after = absl::Milliseconds(100)});
    run::TimerQueue timers;
    timers.After(absl::ZeroDuration(), Hang);
    Hang();
  }
  static void FailCheck() { SEXTANT_CHECK(getpid() == 0) << "as planned"; }
  static void JoinAThread() {
    run::Thread([] {}).join();
  }
};

TEST_F(EndOfProcessTest, AStuckProcessLogsItsStacksAndExits) {
  EXPECT_EXIT((BeginLog(), GetStuck()), ExitedWithCode(1),
              "thread=timers id=[0-9]+ stack=[^\n]*Hang.*exiting parts=.thread timers");
}

TEST_F(EndOfProcessTest, TheAlarmEndsAProcessThatDiscardsUnhandledSignals) {
  // It lets a pending alarm expire at once, as if logging had blocked until then.
  struct BlockedSink : spdlog::sinks::base_sink<std::mutex> {
    void sink_it_(const spdlog::details::log_msg&) override {
      if (alarm(0) == 0) return;
      std::raise(SIGALRM);
      _exit(3);
    }
    void flush_() override {}
  };
  const auto get_stuck = [] {
    std::signal(SIGALRM, SIG_IGN);
    spdlog::default_logger()->sinks().push_back(std::make_shared<BlockedSink>());
    GetStuck();
  };
  EXPECT_EXIT(get_stuck(), ExitedWithCode(1), "");
}

TEST_F(EndOfProcessTest, TheLastLinesGetOut) {
  EXPECT_EXIT((LogManyLines(), std::exit(3)), ExitedWithCode(3), "line 2000\n$");
  EXPECT_EXIT((LogManyLines(), std::abort()), KilledBySignal(SIGABRT), "line 2000\n$");
  EXPECT_EXIT((LogManyLines(), FailCheck()), KilledBySignal(SIGABRT), "line 2000\n.*as planned");
}

TEST_F(EndOfProcessTest, AFullPipeHoldsUpNeitherTheCallerNorTheEnd) {
  EXPECT_EXIT((BeginLogToAFullPipe(), std::exit(3)), ExitedWithCode(3), "");
  EXPECT_EXIT((BeginLogToAFullPipe(), FailCheck()), KilledBySignal(SIGABRT), "");
  EXPECT_EXIT((BeginLogToAFullPipe(), GetStuck()), ExitedWithCode(1), "");
}

TEST_F(EndOfProcessTest, AJoinInACallbackOfGrpcFailsTheCheck) {
  const auto on_callback_thread = [] {
    run::ForbidWaitsInCallbacks();
    const LameCall call(JoinAThread);
    Hang();
  };
  EXPECT_DEATH(on_callback_thread(), "nexting_thread runs callbacks");
  const auto on_executor = [] {
    run::ForbidWaitsInCallbacks();
    grpc::Alarm alarm;
    alarm.Set(gpr_inf_past(GPR_CLOCK_MONOTONIC), [](bool) { JoinAThread(); });
    Hang();
  };
  EXPECT_DEATH(on_executor(), "default-executo runs callbacks");
}

TEST_F(EndOfProcessTest, AWaitOnAnEventLoopFailsTheCheckOnlyWhereThatIsSwitchedOn) {
  const auto wait_on_loop = [] {
    const run::Watched watched(run::Task::kEventLoop);
    run::Outcome<bool>().TakeUntil(run::Now() + absl::Milliseconds(500));
  };
  EXPECT_DEATH((run::ForbidWaitsInCallbacks(), wait_on_loop()), "must not wait");
  EXPECT_EXIT((wait_on_loop(), std::exit(0)), ExitedWithCode(0), "");
}

TEST(LogQueueTest, DropsTheOldestLinesAndSaysHowMany) {
  constexpr uint64_t kLines = 1000;
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe2(ends.data(), O_NONBLOCK), 0);
  auto* const queue = new LogQueue(ends[1], /*max_bytes=*/10'000);
  static std::atomic<uint64_t> reported = 0;
  queue->SetDropNotice([](uint64_t lines) { return reported += lines, "dropped"; });
  for (uint64_t i = 1; i < kLines; ++i) queue->Add(std::string(1000, 'x') + "\n");
  queue->Add("last\n");
  std::string text;
  ASSERT_TRUE(Await([&] {
    std::array<char, 1 << 16> buffer{};
    text.append(buffer.data(), std::max<ssize_t>(read(ends[0], buffer.data(), buffer.size()), 0));
    return text.ends_with("last\n");
  }));
  EXPECT_THAT(text, ::testing::HasSubstr("dropped"));
  EXPECT_EQ(reported, queue->dropped());
  EXPECT_EQ(std::ranges::count(text, '\n') + reported, kLines);
}

}  // namespace
}  // namespace sextant::rpc
