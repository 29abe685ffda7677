// The previous release, whose programs tests run beside the present ones, and the fixtures of all
// releases. tests/fixtures/make_releases.py describes the folder that SEXTANT_RELEASES names.
#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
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

inline std::string PreviousRelease() {
  std::ifstream versions(SourceFolder() + "/tests/fixtures/versions.txt");
  std::string last;
  for (std::string commit, version; versions >> commit >> version;) last = commit;
  return last;
}

// The commits of the releases that work beside this one.
inline std::vector<std::string> Releases() { return {PreviousRelease()}; }

inline std::string NameOfRelease(const ::testing::TestParamInfo<std::string>& info) {
  return info.param;
}

}  // namespace sextant::testing

#define SKIP_WITHOUT_RELEASE(commit)                                            \
  if (!std::filesystem::exists(::sextant::testing::ReleaseFolder(commit)))      \
  GTEST_SKIP() << "no release at " << ::sextant::testing::ReleaseFolder(commit) \
               << "; run `make releases`"
