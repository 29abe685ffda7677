// Tests of process_limits.h.
#include "common/run/process_limits.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "tests/support/temporary_folder.h"

namespace sextant::run {
namespace {

CgroupLimits LimitsWith(const std::string& groups, std::map<std::string, std::string> files) {
  const testing::TemporaryFolder root;
  files["../../../proc/self/cgroup"] = groups;
  for (const auto& [name, text] : files) {
    const auto path =
        (std::filesystem::path(root.path()) / "sys/fs/cgroup" / name).lexically_normal();
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << "\n";
  }
  return ReadCgroupLimits(root.path());
}

TEST(CgroupLimits, TheLowestOfAllAncestorsCounts) {
  const CgroupLimits limits =
      LimitsWith("0::/pods/pod:1/box", {{"pods/memory.max", "9000"},
                                        {"pods/pod:1/memory.max", "4096"},
                                        {"pods/pod:1/cpu.max", "max 100000"},
                                        {"pods/pod:1/box/memory.max", "max"},
                                        {"pods/pod:1/box/cpu.max", "250000 100000"},
                                        {"pods/other/memory.max", "1"}});
  EXPECT_EQ(limits.memory_bytes, 4096u);
  EXPECT_EQ(limits.processors, 3u);
}

TEST(CgroupLimits, AContainerOfVersionOneHasItsGroupAtTheRoot) {
  const CgroupLimits limits = LimitsWith("4:memory:/docker/1\n2:cpuacct,cpu:/docker/1\n0::/",
                                         {{"memory/memory.limit_in_bytes", "8192"},
                                          {"cpu/cpu.cfs_quota_us", "10000"},
                                          {"cpu/cpu.cfs_period_us", "100000"}});
  EXPECT_EQ(limits.memory_bytes, 8192u);
  EXPECT_EQ(limits.processors, 1u);
}

TEST(CgroupLimits, TheLimitThatOnlyThrottlesCountsToo) {
  EXPECT_EQ(LimitsWith("0::/unit", {{"unit/memory.max", "max"}, {"unit/memory.high", "4096"}})
                .memory_bytes,
            4096u);
  EXPECT_EQ(LimitsWith("0::/unit", {{"unit/memory.max", "2048"}, {"unit/memory.high", "4096"}})
                .memory_bytes,
            2048u);
}

TEST(CgroupLimits, VersionOneShowsTheLimitOfAHiddenParentInItsStatistics) {
  const CgroupLimits limits =
      LimitsWith("4:memory:/docker/1",
                 {{"memory/memory.limit_in_bytes", "9223372036854771712"},
                  {"memory/memory.stat",
                   "cache 512\nhierarchical_memory_limit 8192\nhierarchical_memsw_limit 1024"}});
  EXPECT_EQ(limits.memory_bytes, 8192u);
}

TEST(CgroupLimits, WhatIsMissingOrUnlimitedLimitsNothing) {
  const CgroupLimits limits =
      LimitsWith("nonsense\n4:memory:/\n1:cpu:/",
                 {{"cpu/cpu.cfs_quota_us", "-1"}, {"cpu/cpu.cfs_period_us", "100000"}});
  EXPECT_EQ(limits.memory_bytes, CgroupLimits().memory_bytes);
  EXPECT_EQ(limits.processors, CgroupLimits().processors);
}

}  // namespace
}  // namespace sextant::run
