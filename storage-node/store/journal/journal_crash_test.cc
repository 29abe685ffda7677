// The power fails at every write of random workloads. Afterwards every acknowledged commit is
// there, the interrupted one is whole or absent, and nothing that was dropped has come back.
#include <gtest/gtest.h>

#include "common/base/text.h"
#include "storage-node/store/journal/journal_testing.h"

namespace sextant::storage {
namespace {

constexpr uint32_t kGroups = 3;

class CrashRun {
 public:
  explicit CrashRun(uint64_t seed) {
    rig_.prng = Prng(seed);
    rig_.options.cache_bytes = seed % 2 == 0 ? 0 : 1 << 20;
    rig_.Open();
    for (uint32_t pg = 0; pg < kGroups; ++pg) EXPECT_TRUE(rig_.Commit(rig_.Create(pg)).ok());
  }

  // Works until the power fails at that step, and checks what is left. False: `operations` have
  // ended first.
  bool CrashAt(uint64_t step, int operations) {
    uint64_t steps = 0;
    rig_.step = [&] { return steps++ < step ? absl::OkStatus() : JournalRig::PowerOff(); };
    while (operations-- > 0 && Operate().ok()) interrupted_ = {};
    rig_.step = absl::OkStatus;
    EXPECT_TRUE(steps > step || operations < 0) << "an operation failed without a fault";
    rig_.Open();
    const LoadedLogs found = rig_.Load();
    if (found != rig_.model) rig_.model = After(interrupted_, rig_.model);
    EXPECT_EQ(found, rig_.model);
    interrupted_ = {};
    return steps > step;
  }
  const JournalCounters& counters() const { return *rig_.options.counters; }

 private:
  absl::Status Operate() {
    Prng& prng = rig_.prng;
    const auto pg = static_cast<uint32_t>(prng.Below(kGroups));
    const uint64_t kind = prng.Below(100);
    if (kind < 20) return rig_.journal->Maintain();
    if (kind < 21) return Restart();
    if (kind < 23) {
      interrupted_ = rig_.Create(pg);
    } else if (kind < 30) {
      interrupted_ = rig_.Collect(pg, prng.Below(4));
    } else if (kind < 45) {
      interrupted_ = rig_.Append({pg, (pg + 1) % kGroups}, prng.Between(1, 9000));
    } else {
      interrupted_ = rig_.Append({pg}, prng.Between(1, prng.OneIn(2) ? 100 : 5000));
    }
    return rig_.Commit(interrupted_);
  }
  // After a clean stop, the backing store alone has everything.
  absl::Status Restart() {
    RETURN_IF_ERROR(rig_.journal->Close());
    EXPECT_TRUE(rig_.disk.files.empty());
    EXPECT_EQ(rig_.LoadFrom(rig_.backing.get()), rig_.model);
    rig_.Open();
    return absl::OkStatus();
  }

  JournalRig rig_;
  StoreWrite interrupted_;
};

TEST(JournalCrashTest, AtEveryWrite) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    uint64_t step = 0;
    for (bool has_crashed = true; has_crashed; ++step) {
      SCOPED_TRACE(Text("seed ", seed, ", step ", step));
      has_crashed = CrashRun(seed).CrashAt(step, /*operations=*/150);
      ASSERT_FALSE(HasFailure());
    }
    EXPECT_GT(step, 100u);
  }
}

TEST(JournalCrashTest, AgainAndAgain) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CrashRun run(seed);
    Prng steps(seed);
    for (int crash = 0; crash < 200; ++crash) {
      SCOPED_TRACE(Text("seed ", seed, ", crash ", crash));
      run.CrashAt(steps.Below(60), /*operations=*/1000);
      ASSERT_FALSE(HasFailure());
    }
    EXPECT_GT(run.counters().frames, 1000u);
    EXPECT_GT(run.counters().bypasses, 0u);
    EXPECT_GT(run.counters().moved_bytes, 0u);
  }
}

}  // namespace
}  // namespace sextant::storage
