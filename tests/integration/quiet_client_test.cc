// A client that said nothing while its node died sends its next request to the new writer. The
// nodes are processes: a server in this process would read the client's sockets for it.
#include <gtest/gtest.h>

#include "client/session.h"
#include "client/volume.h"
#include "common/base/text.h"
#include "local-cluster/local_cluster.h"
#include "tests/integration/command.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

class QuietClientTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(Sextant("cluster up --readers 1"), 0);
    const auto state = cli::LoadState(dir_);
    ASSERT_OK(state);
    endpoints_ = state->ComputeAddresses();
  }
  void TearDown() override { Sextant("cluster kill all"); }
  int Sextant(const std::string& command) {
    return RunCommand(Text("SEXTANT_SQL_CHANNEL=false ", BinaryPath("sextant"), " ", command,
                           " --dir ", dir_))
        .exit_code;
  }

  TemporaryFolder folder_;
  const std::string dir_ = folder_.path() + "/cluster";
  std::vector<std::string> endpoints_;
};

TEST_F(QuietClientTest, AStatementByGrpcGoesToTheNewWriter) {
  const auto session = client::Client(endpoints_).NewSession();
  ASSERT_OK(session->Execute("CREATE TABLE t(x)"));
  ASSERT_EQ(Sextant("cluster kill writer"), 0);
  EXPECT_OK(session->Execute("INSERT INTO t VALUES (1)"));
  const auto count = session->QueryOne("SELECT count(*) FROM t");
  ASSERT_OK(count);
  EXPECT_EQ(client::ToText(*count), "1");
}

TEST_F(QuietClientTest, AnAppendGoesToTheNewWriter) {
  client::Volume volume(endpoints_);
  ASSERT_OK(volume.Append({{.page = 7, .ranges = {{.offset = 0, .bytes = "one"}}}}));
  ASSERT_EQ(Sextant("cluster kill writer"), 0);
  EXPECT_OK(volume.Append({{.page = 7, .ranges = {{.offset = 0, .bytes = "two"}}}}));
}

}  // namespace
}  // namespace sextant::testing
