// No thread of an idle cluster polls. A slow machine can only lower the counts.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <map>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/run/clock.h"
#include "common/run/thread.h"
#include "local-cluster/cluster_state.h"
#include "tests/integration/sextant_command_testing.h"
#include "tests/support/status_matchers.h"

namespace sextant::testing {
namespace {

// How often the thread with this folder in /proc has gone to sleep; 0 if it has ended.
int64_t SleepsOfThread(const std::filesystem::path& thread) {
  const std::string status = file::Read(thread / "status").value_or("");
  int64_t sleeps = 0;
  for (absl::string_view line : absl::StrSplit(status, '\n')) {
    if (absl::ConsumePrefix(&line, "voluntary_ctxt_switches:")) {
      EXPECT_TRUE(absl::SimpleAtoi(line, &sleeps));
    }
  }
  return sleeps;
}

using IdleClusterTest = SextantCommandTest;

TEST_F(IdleClusterTest, NoThreadWakesMoreOftenThanTheFastestTimer) {
  Output("cluster up");
  Sql("CREATE TABLE t(x)");
  const auto state = cli::LoadState(dir_);
  ASSERT_OK(state);
  std::map<std::filesystem::path, int64_t> before;
  const Instant begin = run::Now();
  for (const cli::NodeState& node : state->nodes) {
    for (const auto& thread :
         std::filesystem::directory_iterator(Text("/proc/", node.process.pid, "/task"))) {
      before[thread] = SleepsOfThread(thread);
    }
  }
  run::Pause(absl::Seconds(3));
  int64_t all = 0;
  for (const auto& [thread, sleeps] : before) {
    const int64_t more = std::max<int64_t>(SleepsOfThread(thread) - sleeps, 0);
    all += more;
    // The fastest timer ticks every 10 ms.
    EXPECT_LT(more, 300 * absl::ToDoubleSeconds(run::Now() - begin))
        << file::Read(thread / "comm").value_or("");
  }
  EXPECT_GT(all, 0) << "nothing was counted";
}

}  // namespace
}  // namespace sextant::testing
