// Configuration files as people write them.
#include "common/rpc/config_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_join.h"
#include "common/base/text.h"

namespace sextant::rpc {
namespace {

// The entries as "LINE:key=values ", or the error.
std::string Parsed(const std::string& yaml) {
  const auto entries = ParseConfig(yaml);
  if (!entries.ok()) return std::string(entries.status().message());
  std::string text;
  for (const ConfigEntry& entry : *entries) {
    text += Text(entry.line, ":", entry.key, "=", absl::StrJoin(entry.values, ","), " ");
  }
  return text;
}

TEST(ConfigFileTest, AllLineEndsGiveTheSameEntries) {
  for (const char* end : {"\n", "\r\n", "\r"}) {
    EXPECT_EQ(Parsed(Text("# settings", end, "log:", end, "  level: info", end, "peer: [a, b]", end,
                          "zone:", end)),
              "3:log-level=info 4:peer=a,b 5:zone= ");
  }
}

TEST(ConfigFileTest, ARepeatedKeyNamesBothLines) {
  for (const char* yaml : {"log-level: a\nzone: z\nlog-level: b\n",         //
                           "log-level: a\nzone: z\nlog_level: b\n",         //
                           "log-level:\nzone: z\nlog-level: b\n",           //
                           "log-level: a\nlog:\n  level: b\n",              //
                           "log: {level: a,\n  format: x,\n  level: b}\n",  //
                           "log:\n  level: a\nlog:\n  format: x\n"}) {
    EXPECT_THAT(Parsed(yaml), ::testing::HasSubstr("set twice, in line 1 and in line 3")) << yaml;
  }
}

TEST(ConfigFileTest, ASecondDocumentIsNotIgnored) {
  EXPECT_EQ(Parsed("---\nzone: z\n---\n"), "2:zone=z ");
  EXPECT_THAT(Parsed("zone: z\n---\nrequire-login: true\n"),
              ::testing::HasSubstr("second YAML document begins in line 3"));
}

TEST(ConfigFileTest, AMapThatContainsItselfIsRefused) {
  EXPECT_THAT(Parsed("a: &x {b: *x}\n"), ::testing::HasSubstr("nested more than 8 deep"));
}

}  // namespace
}  // namespace sextant::rpc
