// The console on a real cluster: its JSON from any node, and its page in a browser, where there is
// one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <nlohmann/json.hpp>
#include <string>

#include "common/base/text.h"
#include "tests/integration/command.h"
#include "tests/support/await.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

using Json = nlohmann::json;
using ::testing::HasSubstr;
using ::testing::Not;

// SEXTANT_CHROMIUM, or the one on PATH; empty: none.
std::string Chromium() {
  if (const char* set = std::getenv("SEXTANT_CHROMIUM"); set != nullptr) return set;
  const std::string found = RunCommand("command -v chromium || command -v chromium-browser").output;
  return found.substr(0, found.find('\n'));
}

class ConsoleTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const CommandResult up = Sextant("cluster up --readers 1 --segment-size 64MiB");
    ASSERT_EQ(up.exit_code, 0) << up.errors;
  }
  void TearDown() override {
    Sextant("cluster down --grace-ms 0");
    if (HasFailure()) folder_.Keep();
  }

  CommandResult Sextant(const std::string& command) {
    return RunCommand(Text("SEXTANT_HTTP_LISTEN=127.0.0.1:0 ", BinaryPath("sextant"), " ", command,
                           " --dir ", folder_.path(), "/cluster"));
  }
  // That the node says it has.
  std::string AddressOf(const std::string& node) {
    std::ifstream log(Text(folder_.path(), "/cluster/logs/", node, ".log"));
    std::string line, address;
    while (std::getline(log, line)) {
      const size_t at = line.find(" http=");
      if (at != std::string::npos) address = line.substr(at + 6);
    }
    return address;
  }
  Json Look(const std::string& node) {
    httplib::Client client(Text("http://", AddressOf(node)));
    client.set_read_timeout(60);
    const httplib::Result result = client.Get("/console/status?since=0");
    return result && result->status == 200 ? Json::parse(result->body) : Json::object();
  }
  // Until the node's console has it.
  bool Shows(const std::string& node, const std::string& text) {
    return Await([&] { return Look(node).dump().find(text) != std::string::npos; });
  }

  TemporaryFolder folder_;
};

TEST_F(ConsoleTest, AnyNodeShowsTheWholeCluster) {
  ASSERT_EQ(Sextant("sql -e 'CREATE TABLE t(a)'").exit_code, 0);
  const std::string slow =
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i < 2000000) "
      "SELECT count(*) FROM n";
  ASSERT_EQ(Sextant(Text("sql -e '", slow, "'")).exit_code, 0);
  for (const char* node : {"writer", "reader-1"}) {
    EXPECT_TRUE(Shows(node, "writer leads: volume epoch 1")) << node;
    EXPECT_TRUE(Shows(node, "WHERE i < ?) SELECT count(*)")) << node;
    // One poll leaves out the nodes that take more than a second.
    Json look;
    ASSERT_TRUE(Await([&] {
      look = Look(node);
      return look["activity"].size() >= 2 && look["cluster"]["nodes"][0]["answers"] == true;
    })) << look.dump();
    EXPECT_EQ(look["node"], node);
    EXPECT_EQ(look["cluster"]["writer"]["name"], "writer");
    EXPECT_EQ(look["cluster"]["nodes"].size(), 6u);
    EXPECT_EQ(look["cluster"]["nodes"][0]["segments"].size(), 1u);
    EXPECT_EQ(look["activity"].size(), 2u);
  }

  ASSERT_EQ(Sextant("cluster kill az2-a writer").exit_code, 0);
  EXPECT_TRUE(Shows("reader-1", "reader-1 leads: volume epoch 2"));
  const Json look = Look("reader-1")["cluster"];
  EXPECT_EQ(look["writer"]["name"], "reader-1");
  EXPECT_EQ(look["readers"][0]["name"], "writer") << "as it was told of it";
  EXPECT_EQ(look["readers"][0]["answers"], false);
  EXPECT_EQ(look["nodes"][2]["name"], "az2-a");
  EXPECT_EQ(look["nodes"][2]["answers"], false);
  const Json as_reader = Look("reader-1")["activity"][0]["samples"][0];
  EXPECT_EQ(as_reader["leads"], false);
  EXPECT_TRUE(as_reader["commits"].is_null()) << "only the dead writer knew them";
}

TEST_F(ConsoleTest, ThePageWorksInABrowser) {
  const std::string chromium = Chromium();
  if (chromium.empty()) GTEST_SKIP() << "there is no chromium on PATH, nor in SEXTANT_CHROMIUM";
  ASSERT_TRUE(Shows("reader-1", "writer leads: volume epoch 1"));
  const auto open_page = [&] {
    return RunCommand(
        Text("timeout 240 ", chromium, geteuid() == 0 ? " --no-sandbox" : "",
             " --headless --disable-gpu --disable-quic --no-first-run"
             " --disable-background-networking --disable-component-update --disable-sync"
             " --user-data-dir=",
             folder_.path(),
             "/browser --enable-logging=stderr"
             " --virtual-time-budget=3000 --dump-dom http://",
             AddressOf("reader-1"), "/console"));
  };
  // The page shows one poll of a second, which a node can miss while the browser starts.
  CommandResult page;
  const auto await_headline = [&](const std::string& title) {
    Await([&] {
      page = open_page();
      return page.exit_code != 0 || page.errors.find("CONSOLE") != std::string::npos ||
             page.output.find(Text("<strong>", title, "</strong>")) != std::string::npos;
    });
  };
  await_headline("Healthy");
  ASSERT_EQ(page.exit_code, 0) << page.errors;
  EXPECT_THAT(page.output, HasSubstr("<strong>Healthy</strong>"));
  EXPECT_THAT(page.output, HasSubstr("<span>streaming</span>"));
  EXPECT_THAT(page.output, HasSubstr("<span>writes</span>"));
  EXPECT_THAT(page.output, HasSubstr("aria-labelledby=\"readers-title\">")) << "it is not hidden";
  EXPECT_THAT(page.output, HasSubstr("writer leads: volume epoch 1"));
  EXPECT_THAT(page.output, HasSubstr("aria-label=\"Commit latency now:"));
  EXPECT_THAT(page.errors, Not(HasSubstr("CONSOLE"))) << "what the page had to say of itself";
  EXPECT_THAT(page.output, Not(HasSubstr("zone down")));

  const std::string slow =
      "WITH RECURSIVE [a\x1b](i) AS (SELECT 1 UNION ALL SELECT i+1 FROM [a\x1b] WHERE i < 2000000) "
      "SELECT count(*) FROM [a\x1b]";
  ASSERT_EQ(Sextant(Text("sql -e '", slow, "'")).exit_code, 0);
  ASSERT_EQ(Sextant("cluster kill az2").exit_code, 0);
  ASSERT_TRUE(Shows("reader-1", "\"streaming_members\":4"));
  await_headline("One more loss stops commits");
  const std::string& weakened = page.output;
  EXPECT_THAT(weakened, HasSubstr("<strong>One more loss stops commits</strong>"));
  EXPECT_THAT(weakened, HasSubstr("zone az2 is down"));
  EXPECT_THAT(weakened, HasSubstr("class=\"panel zone down\" data-zone=\"az2\""));
  EXPECT_THAT(weakened, HasSubstr("[a\\x1b]</td>"));
}

}  // namespace
}  // namespace sextant::testing
