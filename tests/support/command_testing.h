// The `sextant` binary for tests: run as a user runs it, on a cluster in a folder of the test's
// own.
#pragma once

#include <gtest/gtest.h>
#include <sys/wait.h>

#include <cstdio>
#include <fstream>
#include <nlohmann/json.hpp>
#include <string>

#include "cli/command/context.h"
#include "common/base/text.h"
#include "tests/support/failover.h"
#include "tests/support/folders.h"
#include "tests/support/temporary_folder.h"

namespace sextant::cli {

using sextant::testing::Failover;
using sextant::testing::ScopedFailover;

struct Ran {
  int exit_code = -1;
  std::string text;  // standard output, then standard error
};

// `environment`: "NAME=VALUE ", for this run alone.
inline Ran Sextant(const std::string& arguments, const std::string& environment = "") {
  const std::string command =
      Text(ScopedFailover::ShellPrefix(), "{ ", environment, testing::ProgramFolder(), "/sextant ",
           arguments, "; } 2>&1 </dev/null");
  FILE* pipe = popen(command.c_str(), "r");
  Ran ran;
  char buffer[4096];
  for (size_t n = fread(buffer, 1, sizeof buffer, pipe); n > 0;
       n = fread(buffer, 1, sizeof buffer, pipe)) {
    ran.text.append(buffer, n);
  }
  ran.exit_code = WEXITSTATUS(pclose(pipe));
  return ran;
}

class ClusterCommandTest : public ::testing::Test {
 protected:
  ~ClusterCommandTest() override { Run("cluster kill", "all"); }
  Ran Run(const std::string& verb, const std::string& arguments = "") {
    return Sextant(Text(verb, " --dir ", dir(), " ", arguments));
  }
  nlohmann::json Json(const std::string& verb, const std::string& arguments = "") {
    const std::string errors = root_ + "/errors";
    const Ran ran = Run(verb, Text(arguments, " --output json 2>", errors));
    EXPECT_EQ(ran.exit_code, kExitOk) << verb << ": " << std::ifstream(errors).rdbuf();
    return nlohmann::json::parse(ran.text, nullptr, /*allow_exceptions=*/false);
  }
  std::string dir() const { return root_ + "/data"; }

  sextant::testing::TemporaryFolder folder_;
  const std::string root_ = folder_.path();
};

}  // namespace sextant::cli
