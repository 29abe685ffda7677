// Helpers that keep the verdict of a test the same when a node stalls.
#pragma once

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "common/base/text.h"
#include "tests/support/await.h"
#include "tests/support/command_testing.h"

namespace sextant::cli {

// Returns the region's first entry in `region list` that comes from its writer or its mirror.
inline nlohmann::json AnsweredRegion(const std::string& folder, const std::string& name) {
  nlohmann::json entry;
  const auto is_answered = [&] {
    const Ran ran = Sextant(Text("region list --dir ", folder, " --output json 2>/dev/null"));
    EXPECT_EQ(ran.exit_code, kExitOk);
    const nlohmann::json list = nlohmann::json::parse(ran.text);
    for (const nlohmann::json& region : list.at("regions")) {
      if (region.at("region") == name) entry = region;
    }
    return entry["answers"] == true && !entry["does"].get<std::string>().starts_with("reader");
  };
  EXPECT_TRUE(sextant::testing::Await(is_answered)) << entry;
  return entry;
}

}  // namespace sextant::cli
