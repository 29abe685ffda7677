// The list of databases, and the rules for their names and volumes.
#include "client/database_list.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/database.h"

namespace sextant::client {
namespace {

TEST(DatabaseListTest, ReadsWhatItWrote) {
  const std::vector<DatabaseEntry> databases = {
      {.name = "main", .nodes = {"a:1"}},
      {"shop", NamedVolume(7), {"b:1", "[::1]:2"}, "/etc/login"}};
  EXPECT_EQ(ParseDatabaseList(DatabaseListText(databases)).value(), databases);
}

TEST(DatabaseListTest, SaysWhatIsWrong) {
  const std::pair<std::string, std::string> cases[] = {
      {R"({"name":"a"})", "nodes"},
      {R"({"name":"a","nodes":[]})", "not HOST:PORT"},
      {R"({"name":"../a","nodes":["b:1"]})", "not a valid database name"},
      {R"({"name":"a","nodes":["b:1"],"volume":"7"})", "16 hexadecimal digits"},
      {R"({"name":"a","nodes":["b:1"]},{"name":"a","nodes":["b:2"]})", "listed twice"},
      {"{", "parse error"}};
  for (const auto& [entries, error] : cases) {
    const absl::Status status = ParseDatabaseList(R"({"databases":[)" + entries + "]}").status();
    EXPECT_THAT(std::string(status.message()), ::testing::HasSubstr(error));
  }
}

TEST(DatabaseListTest, ARequestSelectsOneDatabase) {
  const VolumeId main(0x1234), shop = NamedVolume(1), blog = NamedVolume(2);
  for (const VolumeId wanted : {VolumeId(), main}) {
    EXPECT_TRUE(SelectsVolume(wanted, main));
    EXPECT_FALSE(SelectsVolume(wanted, shop));
  }
  EXPECT_TRUE(SelectsVolume(shop, shop));
  EXPECT_FALSE(SelectsVolume(shop, blog));
  EXPECT_FALSE(SelectsVolume(shop, main));
}

TEST(DatabaseListTest, NamesAreSafeInPathsAndSql) {
  for (const char* name : {"main", "shop", "a-1_b"}) EXPECT_TRUE(CheckDatabaseName(name).ok());
  for (const char* name : {"", "Shop", "1a", "a/b", "a.b", "a'b", "a`b", "a@b", "temp"}) {
    EXPECT_FALSE(CheckDatabaseName(name).ok()) << name;
  }
}

}  // namespace
}  // namespace sextant::client
