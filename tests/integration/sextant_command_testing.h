// SextantCommandTest: runs `sextant` on a cluster folder of the test's own. Tests only.
#pragma once

#include <gtest/gtest.h>

#include <string>

#include "common/base/text.h"
#include "tests/integration/command.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {

class SextantCommandTest : public ::testing::Test {
 protected:
  void TearDown() override { Sextant("cluster kill all"); }

  CommandResult Sextant(const std::string& command) {
    return RunCommand(Text(BinaryPath("sextant"), " ", command, " --dir ", dir_));
  }
  std::string Output(const std::string& command) {
    const CommandResult result = Sextant(command);
    EXPECT_EQ(result.exit_code, 0) << command << ": " << result.errors;
    return result.output;
  }
  std::string Sql(const std::string& sql) {
    return Output(Text("sql --patience-ms 120000 -e \"", sql, "\""));
  }

  TemporaryFolder folder_;
  const std::string dir_ = folder_.path() + "/cluster";
};

}  // namespace sextant::testing
