// The releases that tests run beside the present programs: every folder in ../shared/releases.
//
// Each has bin.tar.zst, data.tar.zst, queries.sql and flags.txt, which lists its commands and
// flags.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "tests/support/folders.h"

namespace sextant::testing {

inline std::string ReleaseFolder(const std::string& commit) {
  return SourceFolder() + "/../shared/releases/" + commit;
}

// The commits of the releases whose flags.txt contains `flag`. Without any, the result is {"none"},
// so that each test exists and reports that it is skipped.
inline std::vector<std::string> Releases(std::string_view flag = "") {
  std::vector<std::string> commits;
  std::error_code no_folder;
  for (const auto& entry : std::filesystem::directory_iterator(ReleaseFolder(""), no_folder)) {
    std::ifstream file(entry.path() / "flags.txt");
    const std::string flags(std::istreambuf_iterator<char>(file), {});
    if (entry.is_directory() && flags.find(flag) != std::string::npos) {
      commits.push_back(entry.path().filename());
    }
  }
  std::sort(commits.begin(), commits.end());
  if (commits.empty()) commits.emplace_back("none");
  return commits;
}

inline std::string NameOfRelease(const ::testing::TestParamInfo<std::string>& info) {
  return info.param;
}

}  // namespace sextant::testing

#define SKIP_WITHOUT_RELEASE(commit)                                       \
  if (!std::filesystem::exists(::sextant::testing::ReleaseFolder(commit))) \
  GTEST_SKIP() << "no release at " << ::sextant::testing::ReleaseFolder(commit)
