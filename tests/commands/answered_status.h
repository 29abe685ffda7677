// A status shows a node as away if it has not answered within a second. On a busy machine, these
// functions repeat such a poll, so that a test asserts what the nodes themselves report.
#pragma once

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "common/base/text.h"
#include "tests/support/await.h"
#include "tests/support/command_testing.h"

namespace sextant::cli {

// With this environment, a stall of the writer does not make a reader take its place.
inline constexpr char kNoUnplannedFailover[] = "SEXTANT_FAILOVER_AFTER_MS=3600000 ";

inline nlohmann::json PollAsJson(const std::string& verb, const std::string& folder) {
  const Ran ran = Sextant(Text(verb, " --dir ", folder, " --output json 2>/dev/null"));
  EXPECT_EQ(ran.exit_code, kExitOk) << verb << " in " << folder;
  return nlohmann::json::parse(ran.text);
}

// Returns the first `cluster status` for which no node was late. No node may be paused.
inline nlohmann::json AnsweredStatus(const std::string& folder) {
  nlohmann::json status;
  const auto is_answered = [&] {
    status = PollAsJson("cluster status", folder);
    return status.dump().find(R"("error":"does not answer")") == std::string::npos;
  };
  EXPECT_TRUE(sextant::testing::Await(is_answered)) << status;
  return status;
}

// Returns the region's first entry in `region list` that comes from its writer or its mirror.
inline nlohmann::json AnsweredRegion(const std::string& folder, const std::string& name) {
  nlohmann::json entry;
  const auto is_answered = [&] {
    const nlohmann::json list = PollAsJson("region list", folder);
    for (const nlohmann::json& region : list.at("regions")) {
      if (region.at("region") == name) entry = region;
    }
    return entry["answers"] == true && !entry["does"].get<std::string>().starts_with("reader");
  };
  EXPECT_TRUE(sextant::testing::Await(is_answered)) << entry;
  return entry;
}

}  // namespace sextant::cli
