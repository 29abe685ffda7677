// Every example runs against a local cluster, as its first lines say.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>

#include "common/base/text.h"
#include "tests/integration/command.h"
#include "tests/support/folders.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;

constexpr char kRows[] = "ann has 1250\nbob has 250\n";

class ExamplesTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() {
    folder_ = new TemporaryFolder;
    const CommandResult up = Sextant("cluster up --readers 0 --segment-size 64MiB");
    ASSERT_EQ(up.exit_code, 0) << up.errors;
  }
  static void TearDownTestSuite() {
    Sextant("cluster down --grace-ms 0");
    delete folder_;
  }

  static CommandResult Sextant(const std::string& command) {
    return RunCommand(Text("SEXTANT_HTTP_LISTEN=127.0.0.1:0 SEXTANT_MYSQL_LISTEN=127.0.0.1:0 ",
                           BinaryPath("sextant"), " ", command, " --dir ", folder_->path(),
                           "/cluster"));
  }
  // HOST:PORT as the writer's log has it, by the name of the door.
  static std::string AddressOf(const std::string& door) {
    std::ifstream log(Text(folder_->path(), "/cluster/logs/writer.log"));
    std::string line, address;
    const std::string field = Text(" ", door, "=");
    while (std::getline(log, line)) {
      const size_t at = line.find(field);
      if (at == std::string::npos) continue;
      address = line.substr(at + field.size());
      address = address.substr(0, address.find(' '));
    }
    return address;
  }
  static std::string MysqlPort() {
    const std::string address = AddressOf("mysql");
    return address.substr(address.rfind(':') + 1);
  }
  static bool Has(const std::string& command) {
    return RunCommand(command + " >/dev/null 2>&1").exit_code == 0;
  }
  // In a copy of its folder, where its packages are installed.
  static CommandResult Run(const std::string& example, const std::string& command) {
    const std::string copy = Text(folder_->path(), "/", example);
    return RunCommand(Text("cp -r ", SourceFolder(), "/examples/", example, " ", copy, " && cd ",
                           copy, " && ", command));
  }
  // False: the registry cannot be reached. It is not asked again then, for that takes long.
  static bool InstallPackages(const std::string& example) {
    static bool is_reachable = true;
    constexpr char kInstall[] =
        "timeout 120 npm install --silent --no-audit --no-fund --prefer-offline";
    is_reachable = is_reachable && Run(example, kInstall).exit_code == 0;
    return is_reachable;
  }
  static void ExpectRows(const CommandResult& result, const std::string& rows = kRows) {
    EXPECT_EQ(result.exit_code, 0) << result.output << result.errors;
    EXPECT_THAT(result.output, EndsWith(rows)) << result.errors;
  }

  static TemporaryFolder* folder_;
};
TemporaryFolder* ExamplesTest::folder_ = nullptr;

#define NEEDS(command, package) \
  if (!Has(command)) GTEST_SKIP() << "needs " << package

TEST_F(ExamplesTest, Cpp) {
  ExpectRows(RunCommand(Text(BuildFolder(), "/test-bin/example_cpp ", AddressOf("listen"))));
}

TEST_F(ExamplesTest, Engine) {
  // Beside the database that the other examples make.
  const std::string engine = Text("FIRST_PAGE=8000 ", BuildFolder(), "/test-bin/example_engine ",
                                  AddressOf("listen"), " ");
  ExpectRows(RunCommand(engine + "put bob 250"), "");
  ExpectRows(RunCommand(engine + "put ann 1250"), "");
  ExpectRows(RunCommand(engine + "get ann"), "1250\n");
  ExpectRows(RunCommand(engine + "list"), "ann = 1250\nbob = 250\n");
  const CommandResult none = RunCommand(engine + "get carl");
  EXPECT_EQ(none.exit_code, 1);
  EXPECT_THAT(none.errors, HasSubstr("there is no carl"));
}

TEST_F(ExamplesTest, Python) {
  NEEDS("/usr/bin/python3 -c 'import pymysql'", "python3-pymysql");
  ExpectRows(Run("python", Text("/usr/bin/python3 main.py 127.0.0.1 ", MysqlPort())));
}

TEST_F(ExamplesTest, Mariadb) {
  NEEDS("mariadb --version", "mariadb-client-core");
  const std::string shell = Text("mariadb --host 127.0.0.1 --port ", MysqlPort(), " main ");
  const CommandResult result = Run("mariadb", Text(shell, "--force < account.sql"));
  EXPECT_THAT(result.output, EndsWith(kRows)) << result.errors;
  EXPECT_THAT(result.errors, HasSubstr("ERROR 1062 (23000)"));
  const CommandResult status =
      RunCommand(Text(shell, "-e 'status; show tables; describe account'"));
  EXPECT_EQ(status.exit_code, 0) << status.errors;
  EXPECT_THAT(status.output, HasSubstr("Sextant"));
  EXPECT_THAT(status.output, HasSubstr("account"));
}

TEST_F(ExamplesTest, Sysbench) {
  NEEDS("sysbench --version", "sysbench");
  for (const char* test : {"oltp_read_write", "oltp_point_select"}) {
    const CommandResult result =
        RunCommand(Text(SourceFolder(), "/examples/sysbench/run.sh 127.0.0.1 ", MysqlPort(), " ",
                        test, " --table-size=100 --threads=2 --events=50 --time=60"));
    EXPECT_EQ(result.exit_code, 0) << result.output << result.errors;
    EXPECT_THAT(result.output, HasSubstr("total number of events:              50"));
  }
}

TEST_F(ExamplesTest, Go) {
  constexpr char kGo[] = "GOPATH=/usr/share/gocode GO111MODULE=off GOCACHE=$PWD/cache ";
  NEEDS("go version && test -d /usr/share/gocode/src/github.com/go-sql-driver/mysql",
        "golang-go and golang-github-go-sql-driver-mysql-dev");
  ExpectRows(Run("go", Text(kGo, "go run main.go 'tcp(127.0.0.1:", MysqlPort(), ")/main'")));
}

TEST_F(ExamplesTest, Node) {
  NEEDS("npm --version", "npm");
  if (!InstallPackages("node")) GTEST_SKIP() << "npm cannot be reached";
  ExpectRows(RunCommand(Text("cd ", folder_->path(),
                             "/node && npm start -- mysql://127.0.0.1:", MysqlPort(), "/main")));
}

TEST_F(ExamplesTest, Planetscale) {
  NEEDS("npm --version", "npm");
  if (!InstallPackages("planetscale")) GTEST_SKIP() << "npm cannot be reached";
  const std::string go = Text("cd ", folder_->path(), "/planetscale && ");
  const std::string url = Text(" http://", AddressOf("http"));
  ExpectRows(RunCommand(Text(go, "npm start --", url)));
  ExpectRows(RunCommand(Text(go, "cp ", SourceFolder(),
                             "/tests/integration/planetscale_client.js . && node "
                             "planetscale_client.js",
                             url)),
             "as typed\n");
}

TEST_F(ExamplesTest, Typescript) {
  NEEDS("npm --version", "npm");
  if (!InstallPackages("typescript")) GTEST_SKIP() << "npm cannot be reached";
  ExpectRows(RunCommand(Text("cd ", folder_->path(), "/typescript && npm start -- http://",
                             AddressOf("http"))),
             "ann has 9007199254741243\nbob has 250\n");
}

}  // namespace
}  // namespace sextant::testing
