// The releases that tests run beside the present programs: those that have a fixture, and any other
// in the folder that SEXTANT_RELEASES names. tests/fixtures/make_releases.py describes that folder.
#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/support/folders.h"

namespace sextant::testing {

// A relative setting begins at the checkout, because tests run in many folders.
inline std::string ReleaseFolder(const std::string& commit) {
  const char* const chosen = std::getenv("SEXTANT_RELEASES");
  const char* const folder = chosen != nullptr && *chosen != '\0' ? chosen : "build/releases";
  return (std::filesystem::path(SourceFolder()) / folder / commit).string();
}

// The path of each release's fixture, by the release's commit.
inline std::map<std::string, std::string> ReleaseFixtures() {
  const std::filesystem::path folder = SourceFolder() + "/tests/fixtures";
  std::map<std::string, std::string> fixtures;
  std::ifstream versions(folder / "versions.txt");
  for (std::string commit, version; versions >> commit >> version;) {
    fixtures[commit] = (folder / (version + ".tar.zst")).string();
  }
  return fixtures;
}

// The commits of the releases, except those whose flags.txt lacks `flag`. A missing release is
// among them, because CTest keeps the names of the tests from before `make releases`.
inline std::vector<std::string> Releases(std::string_view flag = "") {
  std::set<std::string> commits;
  for (const auto& [commit, fixture] : ReleaseFixtures()) commits.insert(commit);
  std::error_code no_folder;
  for (const auto& entry : std::filesystem::directory_iterator(ReleaseFolder(""), no_folder)) {
    std::ifstream file(entry.path() / "flags.txt");
    if (!file.is_open()) continue;
    const std::string flags(std::istreambuf_iterator<char>(file), {});
    if (flags.find(flag) != std::string::npos) {
      commits.insert(entry.path().filename().string());
    } else {
      commits.erase(entry.path().filename().string());
    }
  }
  return {commits.begin(), commits.end()};
}

inline std::string NameOfRelease(const ::testing::TestParamInfo<std::string>& info) {
  return info.param;
}

}  // namespace sextant::testing

#define SKIP_WITHOUT_RELEASE(commit)                                            \
  if (!std::filesystem::exists(::sextant::testing::ReleaseFolder(commit)))      \
  GTEST_SKIP() << "no release at " << ::sextant::testing::ReleaseFolder(commit) \
               << "; run `make releases`"
