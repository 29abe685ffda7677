// See secure_cluster.h.
#include "tests/integration/entrances/secure_cluster.h"

#include <httplib.h>

#include <algorithm>
#include <csignal>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/text.h"
#include "local-cluster/addresses.h"
#include "local-cluster/security.h"
#include "tests/support/await.h"
#include "tests/support/status_matchers.h"

namespace sextant::testing {
namespace {

constexpr char kSchema[] =
    "CREATE TABLE note(id INTEGER PRIMARY KEY, body TEXT); INSERT INTO note VALUES(1, 'first');"
    "CREATE TABLE like_users(name TEXT, role TEXT, sha256 BLOB, sha1 BLOB)";

// Idle transactions last an hour, so that no check passes by waiting for their time-out.
std::string NodeSettings() {
  return Text("SEXTANT_SQL_MEMORY=", kSqlMemory, " SEXTANT_SQL_TEMP_SPACE=", kTempSpace,
              " SEXTANT_SQL_MAX_SESSIONS=", kMaxSessions,
              " SEXTANT_MAX_IDLE_WRITE_MS=3600000 SEXTANT_MAX_IDLE_READ_MS=3600000 ");
}

// The roles of the nodes stay as they are.
const ScopedFailover kNoFailover(Failover::kOff);

// GoogleTest owns it.
::testing::Environment* const kCluster = ::testing::AddGlobalTestEnvironment(new SecureCluster);

}  // namespace

std::string DisposableUser(const Entrance& entrance) {
  return absl::AsciiStrToLower("user_of_" + entrance.name());
}

SecureCluster& SecureCluster::Get() { return *static_cast<SecureCluster*>(kCluster); }

void SecureCluster::SetUp() {
  std::signal(SIGPIPE, SIG_IGN);  // servers close connections on which a check still sends
  const CommandResult up = Sextant("cluster up --secure --readers 1 --segment-size 64MiB");
  ASSERT_EQ(up.exit_code, 0) << up.errors;
  auto state = cli::LoadState(dir_);
  ASSERT_OK(state);
  state_ = *std::move(state);
  ASSERT_EQ(Sextant(Text("sql -e \"", kSchema, "\"")).exit_code, 0);
  for (const Entrance& entrance : kEntrances) AddUser(DisposableUser(entrance), "writer");
  AddUser(kWriter, "writer");
  AddUser(kOtherWriter, "writer");
  AddUser(kReader, "reader");
  AddUser(kAdmin, "admin");  // last: a node that lets her in knows all users

  auto addresses = cli::PickAddresses(2);
  ASSERT_OK(addresses);
  edge_addresses_ = *std::move(addresses);
  const std::string host = edge_addresses_[0].substr(0, edge_addresses_[0].find(':'));
  const CommandResult made = RunCommand(
      Text(BinaryPath("sextant"), " certificate make edge --folder ", dir_, "/tls --host ", host));
  ASSERT_EQ(made.exit_code, 0) << made.errors;
  RestartEdge();
  AwaitServing(Node::kReader);
}

void SecureCluster::TearDown() {
  StopEdge();
  Sextant("cluster kill all");
  if (::testing::UnitTest::GetInstance()->Failed()) folder_.Keep();
}

void SecureCluster::Restart() {
  Sextant("cluster resume all");
  Sextant("cluster kill writer reader-1");
  Up();
  RestartEdge();
}

void SecureCluster::Up() {
  const CommandResult up = Sextant("cluster up");
  ASSERT_EQ(up.exit_code, 0) << up.errors;
  AwaitServing(Node::kWriter);
  AwaitServing(Node::kReader);
}

// The reader is the near region, so the edge sends reads there and writes to the writer.
void SecureCluster::RestartEdge(int patience_ms) {
  StopEdge();
  const auto launched = cli::Launch(
      {.command = {BinaryPath("sextant-edge-node"), "--http-listen=" + edge_addresses_[0],
                   "--mysql-listen=" + edge_addresses_[1],
                   "--tls-cert=" + cli::CertificatePath(dir_, "edge"),
                   "--tls-ca=" + cli::AuthorityPath(dir_), "--order-margin-ms=3600000",
                   "--reads-from=nearest", Text("--patience-ms=", patience_ms),
                   "--region=near=" + StateOf(Node::kReader).listen,
                   "--region=far=" + StateOf(Node::kWriter).listen},
       .log_file = folder_.path() + "/edge.log",
       .add_environment = {Text("SEXTANT_SQL_MEMORY=", kSqlMemory)}});
  ASSERT_OK(launched);
  edge_ = *launched;
  AwaitServing(Node::kEdge);
}

void SecureCluster::StopEdge() {
  if (cli::Signal(edge_, SIGKILL).ok()) {
    EXPECT_TRUE(cli::WaitForExit(edge_, absl::Minutes(1)));
  }
}

void SecureCluster::AwaitServing(Node node) const {
  Answer answer;
  EXPECT_TRUE(Await([&] {
    answer = Connect({&kMysql, node}, kAdmin)->Run("SELECT body FROM note WHERE id = 1");
    return answer.ok();
  })) << answer.text();
}

void SecureCluster::AddUser(const std::string& name, const std::string& role) {
  const CommandResult added = Sextant(Text("user add ", name, " --role ", role));
  ASSERT_EQ(added.exit_code, 0) << added.errors;
  const std::string login = added.output.substr(0, added.output.find('\n'));
  passwords_[name] = login.substr(name.size() + 1);
}

CommandResult SecureCluster::Sextant(const std::string& command, const std::string& user) const {
  const std::string login =
      user.empty() ? "" : Text("SEXTANT_LOGIN=", user, ":", passwords_.at(user), " ");
  return RunCommand(
      Text(NodeSettings(), login, "SEXTANT_DIR=", dir_, " ", BinaryPath("sextant"), " ", command));
}

const cli::NodeState& SecureCluster::StateOf(Node node) const {
  const std::string name = node == Node::kReader ? "reader-1" : "writer";
  return *std::find_if(state_.nodes.begin(), state_.nodes.end(),
                       [&](const cli::NodeState& state) { return state.name == name; });
}

Endpoint SecureCluster::EndpointOf(const Entrance& entrance, const std::string& user) const {
  const bool is_mysql = entrance.api() == Api::kMysql;
  const cli::NodeState& node = StateOf(entrance.node);
  std::string address = is_mysql ? node.mysql : node.http;
  if (entrance.api() == Api::kNative) address = node.listen;
  if (entrance.node == Node::kEdge) address = edge_addresses_[is_mysql ? 1 : 0];
  return {address, cli::AuthorityPath(dir_), user, passwords_.at(user)};
}

Answer SecureCluster::Sql(const std::string& sql) const {
  return Connect({&kMysql, Node::kWriter}, kAdmin)->Run(sql);
}

int64_t SecureCluster::Metric(Node node, const std::string& name) const {
  httplib::Client http("http://" + StateOf(node).metrics);
  http.set_read_timeout(kAnswerTimeout);
  const httplib::Result page = http.Get("/metrics");
  const std::string line = Text("\n", name, " ");
  const size_t at = page ? page->body.find(line) : std::string::npos;
  return at == std::string::npos ? -1 : std::stoll(page->body.substr(at + line.size()));
}

}  // namespace sextant::testing
