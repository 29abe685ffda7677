// Appends of the client library to real processes: by the append channel with TLS, users and a
// failover, and by gRPC where a node has no such channel.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "client/access.h"
#include "client/channel_socket.h"
#include "client/volume.h"
#include "common/base/text.h"
#include "local-cluster/cluster_state.h"
#include "local-cluster/databases.h"
#include "local-cluster/security.h"
#include "tests/integration/command.h"
#include "tests/support/await.h"
#include "tests/support/releases.h"
#include "tests/support/status_matchers.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

using client::AppendTransport;
using Result = absl::StatusOr<uint64_t>;

// Far from the SQL database, which holds the users.
constexpr uint64_t kFirstPage = 4096;

class AppendProcessesTest : public ::testing::Test {
 protected:
  void TearDown() override {
    EXPECT_OK(client::UseAccess({}));
    RunCommand(Command("cluster down --grace-ms 0"));
    if (HasFailure()) folder_.Keep();
  }

  // `environment`: "NAME=VALUE ".
  std::string Command(const std::string& words, const std::string& environment = "") const {
    return Text("SEXTANT_HTTP_LISTEN=127.0.0.1:0 SEXTANT_MYSQL_LISTEN=127.0.0.1:0 SEXTANT_DIR=",
                dir_, " ", environment, BinaryPath("sextant"), " ", words);
  }
  std::string Sextant(const std::string& words, const std::string& environment = "") {
    const CommandResult result = RunCommand(Command(words, environment));
    EXPECT_EQ(result.exit_code, 0) << words << ": " << result.errors;
    return result.output;
  }
  void Up(const std::string& flags, const std::string& environment = "") {
    Sextant("cluster up --segment-size 64MiB " + flags, environment);
  }
  std::string Writer() const { return cli::LoadState(dir_)->writer().listen; }
  void LogInAsNew(const std::string& user, const std::string& role) {
    const std::string said = Sextant(Text("user add ", user, " --role ", role));
    ASSERT_OK(client::UseAccess(
        {.login = said.substr(0, said.find('\n')), .tls_ca = cli::AuthorityPath(dir_)}));
  }
  absl::Status OpenChannel() const {
    return client::ChannelSocket::Open(
               {Writer(), "ipv4:" + Writer(), /*needs_writer=*/true, channel::kAppendChannelPrefix},
               absl::Now() + absl::Minutes(1))
        .status();
  }
  std::string TransportOfBench(const std::string& flags = "") {
    const auto report = nlohmann::json::parse(Sextant(
        "bench log --clients 8 --pages 64 --seconds 0.2 --warmup 0.1 --output json " + flags));
    EXPECT_EQ(report["errors"], 0);
    return report["transport"];
  }

  static std::vector<client::PageEdit> Edit(uint64_t page, const std::string& text) {
    return {{.page = kFirstPage + page, .ranges = {{.offset = 0, .bytes = text}}}};
  }
  static std::future<Result> Begin(client::Volume* volume, std::vector<client::PageEdit> edits) {
    const auto promise = std::make_shared<std::promise<Result>>();
    volume->AppendAsync(std::move(edits),
                        [promise](const Result& lsn) { promise->set_value(lsn); });
    return promise->get_future();
  }
  static std::string Read(client::Volume* volume, uint64_t page) {
    const absl::StatusOr<client::Page> read = volume->ReadPage(kFirstPage + page);
    return read.ok() ? read->bytes.substr(0, read->bytes.find('\0')) : read.status().ToString();
  }
  // Both calls, and a mini-transaction that is larger than any socket's buffer.
  static void ExpectAppendsBy(AppendTransport transport, client::Volume* volume) {
    ASSERT_OK(volume->Append(Edit(0, "waited for")).status());
    EXPECT_EQ(volume->append_transport(), transport);
    std::vector<client::PageEdit> large;
    for (uint64_t page = 2; page < 2000; ++page) {
      large.push_back({.page = kFirstPage + page, .image = std::string(4096, 'x')});
    }
    std::future<Result> first = Begin(volume, std::move(large));
    EXPECT_OK(Begin(volume, Edit(1, "pipelined")).get().status());
    EXPECT_OK(first.get().status());
    EXPECT_EQ(volume->append_transport(), transport);
    EXPECT_EQ(Read(volume, 0) + Read(volume, 1), "waited forpipelined");
    EXPECT_EQ(Read(volume, 1999), std::string(4096, 'x'));
  }

  TemporaryFolder folder_;
  const std::string dir_ = folder_.path() + "/cluster";
};

TEST_F(AppendProcessesTest, WithTlsOnlyAnAdminAppendsAndOnlyUntilItIsRemoved) {
  Up("--secure --readers 0");
  EXPECT_EQ(TransportOfBench(), "channel") << "by the operator's certificate";
  ASSERT_OK(client::UseAccess({.tls_ca = cli::AuthorityPath(dir_)}));
  EXPECT_THAT(OpenChannel(), StatusIs(absl::StatusCode::kUnauthenticated));
  LogInAsNew("wri", "writer");
  EXPECT_THAT(OpenChannel(), StatusIs(absl::StatusCode::kPermissionDenied));
  EXPECT_THAT(client::Volume({Writer()}).Append(Edit(0, "no")),
              StatusIs(absl::StatusCode::kPermissionDenied));

  LogInAsNew("ann", "admin");
  client::Volume volume({Writer()});
  ExpectAppendsBy(AppendTransport::kChannel, &volume);
  EXPECT_OK(volume.Append(Edit(0, "an idle channel stays")).status());
  Sextant("user remove ann");
  EXPECT_TRUE(Await([&] { return absl::IsUnauthenticated(volume.Append(Edit(0, "x")).status()); }));
  EXPECT_TRUE(
      Await([&] { return absl::IsUnauthenticated(Begin(&volume, Edit(0, "x")).get().status()); }));
}

TEST_F(AppendProcessesTest, NoAnswerIsWrongWhenWritersArePausedAndKilled) {
  Up("--secure --readers 2");
  LogInAsNew("ann", "admin");
  client::Volume volume({Writer()}, {.patience = absl::Minutes(2)});
  std::vector<std::future<Result>> futures;
  const auto begin = [&](int count) {
    for (int i = 0; i < count; ++i) {
      futures.push_back(Begin(&volume, Edit(futures.size(), Text("page ", futures.size()))));
    }
  };
  for (const char* fault : {"cluster pause writer", "cluster kill writer"}) {
    begin(1);
    futures.back().wait();
    begin(300);
    Sextant(fault);
    begin(300);
    futures.back().wait();
    EXPECT_TRUE(Await([&] { return volume.Append(Edit(5000, fault)).ok(); }));
  }
  EXPECT_OK(Begin(&volume, Edit(5000, "at the end")).get().status());
  EXPECT_EQ(volume.append_transport(), AppendTransport::kChannel);
  for (size_t page = 0; page < futures.size(); ++page) {
    const Result lsn = futures[page].get();
    if (client::IsOutcomeUnknown(lsn.status())) continue;
    EXPECT_EQ(Read(&volume, page), lsn.ok() ? Text("page ", page) : "") << lsn.status();
  }
}

TEST_F(AppendProcessesTest, ANamedDatabaseHasItsOwnChannel) {
  Up("--readers 0");
  Sextant("database create shop --readers 0");
  client::Volume shop({cli::LoadDatabases(dir_)->front().state.writer().listen}), main({Writer()});
  ExpectAppendsBy(AppendTransport::kChannel, &shop);
  EXPECT_EQ(Read(&main, 0), "");
  EXPECT_EQ(TransportOfBench("--database shop --rate 200"), "channel");
}

TEST_F(AppendProcessesTest, ANodeWithoutChannelsGetsGrpc) {
  Up("--readers 0", "SEXTANT_SQL_CHANNEL=false ");
  client::Volume volume({Writer()});
  ExpectAppendsBy(AppendTransport::kGrpc, &volume);
  EXPECT_EQ(TransportOfBench("--streams 2"), "grpc");
}

class AppendReleaseTest : public AppendProcessesTest,
                          public ::testing::WithParamInterface<std::string> {};

TEST_P(AppendReleaseTest, TheLibraryAppendsToItsServers) {
  SKIP_WITHOUT_RELEASE(GetParam());
  const std::string archive = ReleaseFolder(GetParam()) + "/bin.tar.zst";
  ASSERT_EQ(RunCommand(Text("tar -C ", folder_.path(), " -xf ", archive)).exit_code, 0);
  Up("--readers 0", Text("SEXTANT_BIN_DIR=", folder_.path(), "/bin "));
  // The benchmark uses the writer of that release, whose database is still empty.
  EXPECT_EQ(TransportOfBench("--endpoints " + Writer()), "channel");
  client::Volume volume({Writer()});
  ExpectAppendsBy(AppendTransport::kChannel, &volume);
}

INSTANTIATE_TEST_SUITE_P(Releases, AppendReleaseTest, ::testing::ValuesIn(Releases()),
                         NameOfRelease);

}  // namespace
}  // namespace sextant::testing
