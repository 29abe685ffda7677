// RegionsTest: the `sextant` command on regions, each in a folder below the test's cluster folder.
#pragma once

#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>

#include "common/base/text.h"
#include "tests/support/await.h"
#include "tests/support/command_testing.h"

namespace sextant::cli {

class RegionsTest : public ClusterCommandTest {
 protected:
  ~RegionsTest() override {
    for (const char* region : {"eu", "us", "ap"}) {
      if (std::filesystem::exists(Text(dir(), "/", region))) In(region, "cluster kill all");
    }
  }

  static ::testing::AssertionResult Succeeds(const Ran& ran) {
    return ::testing::AssertionResult(ran.exit_code == kExitOk) << ran.text;
  }
  // `regions`: "eu,us"; the first one writes. `environment`: "NAME=VALUE ".
  ::testing::AssertionResult Up(const std::string& regions, const std::string& flags,
                                const std::string& environment = "") {
    return Succeeds(Sextant(
        Text("cluster up --segment-size 16MiB --regions ", regions, " --dir ", dir(), " ", flags),
        environment));
  }
  Ran In(const std::string& region, const std::string& verb, const std::string& arguments = "",
         const std::string& environment = "") {
    return Sextant(Text(verb, " --dir ", dir(), "/", region, " ", arguments), environment);
  }
  Ran RunSql(const std::string& region, const std::string& sql, const std::string& flags = "",
             const std::string& environment = "") {
    return In(region, "sql", Text(flags, " -e \"", sql, "\""), environment);
  }
  // The rows, or the error.
  std::string Sql(const std::string& region, const std::string& sql,
                  const std::string& flags = "") {
    return RunSql(region, sql, flags).text;
  }
  bool AwaitRows(const std::string& region, const std::string& sql, const std::string& flags,
                 const std::string& rows) {
    return sextant::testing::Await([&] { return Sql(region, sql, flags) == rows; });
  }
  // Its entry in `sextant region list`; null: it has none.
  nlohmann::json Region(const std::string& name) {
    const nlohmann::json list = Json("region list");
    for (const nlohmann::json& region : list.value("regions", nlohmann::json::array())) {
      if (region["region"] == name) return region;
    }
    return {};
  }
};

}  // namespace sextant::cli
