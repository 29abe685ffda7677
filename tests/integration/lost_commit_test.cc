// The writer dies while a commit of the shell waits for its quorum. Recovery may keep that commit,
// so the shell must not report it as rolled back, however the COMMIT was written.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <sys/wait.h>

#include <algorithm>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <string>

#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "local-cluster/cluster_state.h"
#include "sextant/v1/compute.grpc.pb.h"
#include "tests/integration/command.h"
#include "tests/support/await.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

class LostCommitTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(Sextant("cluster up --readers 0 --segment-size 64MiB"), 0); }
  void TearDown() override {
    Sextant("cluster kill all");
    if (shell_ != nullptr) pclose(shell_);
    if (HasFailure()) folder_.Keep();
  }

  std::string Command(const std::string& words) const {
    return Text(BinaryPath("sextant"), " ", words, " --dir ", dir_);
  }
  int Sextant(const std::string& words) const { return RunCommand(Command(words)).exit_code; }
  void Type(const char* lines) {
    std::fputs(lines, shell_);
    std::fflush(shell_);
  }
  std::string Printed() const {
    std::ifstream file(output_);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  v1::ComputeStatus WriterStatus() const {
    const cli::ClusterState state = cli::LoadState(dir_).value();
    const auto node = std::find_if(state.nodes.begin(), state.nodes.end(),
                                   [](const cli::NodeState& each) { return each.is_writer(); });
    const auto writer = v1::ComputeService::NewStub(rpc::MakeChannel(node->listen));
    grpc::ClientContext context;
    v1::ComputeStatus status;
    EXPECT_TRUE(writer->GetStatus(&context, {}, &status).ok());
    return status;
  }

  TemporaryFolder folder_;
  const std::string dir_ = folder_.path() + "/cluster";
  const std::string output_ = folder_.path() + "/shell.txt";
  FILE* shell_ = nullptr;
};

TEST_F(LostCommitTest, ACommitAfterAByteOrderMarkHasAnUnknownOutcome) {
  shell_ = popen(Text(Command("sql -"), " >", output_, " 2>&1").c_str(), "we");
  ASSERT_NE(shell_, nullptr);
  Type("CREATE TABLE t(a);\nBEGIN;\nINSERT INTO t VALUES(1);\nSELECT 'inserted';\n");
  ASSERT_TRUE(Await([&] { return Printed().find("inserted") != std::string::npos; })) << Printed();
  ASSERT_EQ(Sextant("cluster pause az1 az2-a"), 0);
  const uint64_t head = WriterStatus().head();
  Type(
      "\xEF\xBB\xBF"
      "COMMIT;\n");
  ASSERT_TRUE(Await([&] {
    const v1::ComputeStatus status = WriterStatus();
    return status.head() > head && status.waits() > 0;
  }));
  ASSERT_EQ(Sextant("cluster kill writer"), 0);
  const int ended = pclose(shell_);
  shell_ = nullptr;
  EXPECT_EQ(WEXITSTATUS(ended), 4) << Printed();
  EXPECT_THAT(Printed(), ::testing::HasSubstr("outcome UNKNOWN"));
  EXPECT_THAT(Printed(), ::testing::Not(::testing::HasSubstr("rolled back")));
}

}  // namespace
}  // namespace sextant::testing
