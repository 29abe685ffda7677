// `sextant sql` at a terminal: what a person types, and what keys do.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <pty.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "compute-node/service/sql_service.h"
#include "tests/support/folders.h"
#include "tests/support/sql/memory_volume.h"
#include "tests/support/sql/sql_client.h"
#include "tests/support/temporary_folder.h"

namespace sextant::cli {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// A program on a pseudo-terminal.
class Terminal {
 public:
  Terminal(std::vector<std::string> arguments, std::vector<std::string> environment) {
    std::vector<char*> argv, envp;
    for (std::string& argument : arguments) argv.push_back(argument.data());
    for (std::string& variable : environment) envp.push_back(variable.data());
    argv.push_back(nullptr);
    envp.push_back(nullptr);
    const winsize screen{.ws_row = 24, .ws_col = 80, .ws_xpixel = 0, .ws_ypixel = 0};
    pid_ = forkpty(&fd_, nullptr, nullptr, &screen);
    if (pid_ == 0) {
      execve(argv[0], argv.data(), envp.data());
      _exit(127);
    }
  }
  ~Terminal() {
    if (pid_ > 0) kill(pid_, SIGKILL);
    Wait();
    close(fd_);
  }
  void Type(const std::string& keys) {
    shown_.clear();
    ASSERT_EQ(write(fd_, keys.data(), keys.size()), static_cast<ssize_t>(keys.size()));
  }
  // What was shown since Type(), once `text` is in it; everything until the end without one.
  std::string Shown(const std::string& text) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while (text.empty() || shown_.find(text) == std::string::npos) {
      pollfd entry{fd_, POLLIN, 0};
      if (std::chrono::steady_clock::now() > deadline) {
        ADD_FAILURE() << "waited for '" << text << "' and saw: " << shown_;
        break;
      }
      if (poll(&entry, 1, 1000) <= 0) continue;
      char buffer[4096];
      const ssize_t count = read(fd_, buffer, sizeof buffer);
      if (count <= 0) break;  // the program has ended
      shown_.append(buffer, static_cast<size_t>(count));
    }
    return shown_;
  }
  void Kill() { kill(pid_, SIGKILL); }
  // The exit status, or 128 and the signal.
  int Wait() {
    int status = 0;
    if (pid_ > 0 && waitpid(pid_, &status, 0) == pid_) {
      exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    }
    pid_ = 0;
    return exit_code_;
  }

 private:
  pid_t pid_ = 0;
  int fd_ = -1;
  int exit_code_ = -1;
  std::string shown_;
};

class PromptTest : public ::testing::Test {
 protected:
  PromptTest() {
    service_.Attach(&executor_);
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(&service_);
    server_ = builder.BuildAndStart();
  }
  ~PromptTest() override {
    service_.Detach(absl::UnavailableError("this node is shutting down"));
    server_->Shutdown(std::chrono::system_clock::now());
  }
  // A shell at its prompt.
  std::unique_ptr<Terminal> Open(std::vector<std::string> environment = {"LC_ALL=C"}) {
    environment.push_back(Text("SEXTANT_HISTORY=", folder_.path(), "/history"));
    environment.push_back("TERM=dumb");
    environment.push_back("PAGER=");  // unless `environment` has another before it
    auto terminal = std::make_unique<Terminal>(
        std::vector<std::string>{testing::ProgramFolder() + "/sextant", "sql", "--mode", "list",
                                 "--endpoints", Text("127.0.0.1:", port_)},
        environment);
    terminal->Shown("sextant> ");
    return terminal;
  }

  sextant::testing::TemporaryFolder folder_;
  sql::MemoryVolume volume_;
  compute::WriteLock write_lock_;
  sql::SqlExecutor executor_{&volume_, &write_lock_, sql::SqlOptions{.threads = 2}};
  server::SqlService service_;
  std::unique_ptr<grpc::Server> server_;
  int port_ = 0;
};

TEST_F(PromptTest, KeepsEveryCharacterInAnyLocale) {
  const std::string name = "Jos\xc3\xa9 \xe6\x9d\xb1 \xf0\x9f\x98\x80";
  // Without any locale on the machine there is no editing, and still nothing is lost.
  for (const char* locale : {"LC_ALL=C", "LC_ALL=POSIX", "LC_ALL=C.UTF-8", "LC_ALL=xx_YY.KOI8-R",
                             "LOCPATH=/nonexistent"}) {
    const auto terminal = Open({locale});
    terminal->Type(Text("select '", name, "' || '!';\r"));
    EXPECT_THAT(terminal->Shown(name + "!"), HasSubstr(name + "!")) << locale;
  }
}

TEST_F(PromptTest, CtrlCForgetsTheLineAndKeepsTheTransaction) {
  const auto terminal = Open();
  terminal->Type("create table t(a); begin; insert into t values(42);\r");
  terminal->Shown("sextant*> ");
  terminal->Type("select 'half of\r");
  terminal->Shown("...> ");
  terminal->Type("a statement\x03");
  terminal->Shown("sextant*> ");
  terminal->Type("select a || '!' from t;\r");
  terminal->Shown("42!\r\nsextant*> ");
  terminal->Type("\x04");
  EXPECT_EQ(terminal->Wait(), 0);
}

TEST_F(PromptTest, CtrlCEndsAStatement) {
  const auto terminal = Open();
  terminal->Type(
      "with recursive n(i) as (select 1 union all select i + 1 from n)"
      " select count(*) + (select count(*) from sqlite_schema) from n;\r");
  ASSERT_TRUE(sql::Eventually([&] { return !executor_.SnapshotHolds().empty(); }));
  terminal->Type("\x03");
  terminal->Shown("sextant> ");
  terminal->Type("select 6 * 7;\r");
  terminal->Shown("42");
}

TEST_F(PromptTest, HistoryHasWholeStatementsHoweverTheShellEnds) {
  {
    const auto terminal = Open();
    terminal->Type("select 'one' ||\r'two';\r");
    terminal->Shown("onetwo");
    terminal->Kill();
  }
  const auto terminal = Open();
  terminal->Type("\x10\r");  // the previous one
  terminal->Shown("onetwo");
}

TEST_F(PromptTest, TabCompletesCommandsNamesAndKeywords) {
  const auto terminal = Open();
  terminal->Type(
      "create table inventory(amount, article); insert into inventory values(42, 'x');\r");
  terminal->Shown("sextant> ");
  terminal->Type("sel\tamo\t|| '!' from inv\t;\r");
  terminal->Shown("42!");
  terminal->Type(".tab\t\r");
  terminal->Shown("inventory\r\n");
  terminal->Type("select a\t");
  EXPECT_THAT(terminal->Shown("article"), HasSubstr("amount"));
}

TEST_F(PromptTest, TakesTheWordsOfOtherShells) {
  for (const char* word : {"exit", "quit", "QUIT;", "\\q", ".exit"}) {
    const auto terminal = Open();
    terminal->Type("help\r");
    EXPECT_THAT(terminal->Shown(".timer"), HasSubstr(".dump")) << word;
    terminal->Type(Text(word, "\r"));
    EXPECT_THAT(terminal->Shown(""), Not(HasSubstr("...>"))) << word;
    EXPECT_EQ(terminal->Wait(), 0) << word;
  }
}

TEST_F(PromptTest, LongResultsGoThroughThePager) {
  const auto terminal = Open({"PAGER=sed 's/^/paged /'"});
  terminal->Type(".mode column\rselect 'short' as a;\r");
  EXPECT_THAT(terminal->Shown("(1 row)"), Not(HasSubstr("paged")));
  const std::string rows =
      "with recursive n(i) as (select 1 union all select i + 1 from n where i < 60) select i from "
      "n;\r";
  terminal->Type(rows);
  terminal->Shown("paged 60");
  terminal->Shown("paged (60 rows)");
  terminal->Type(".pager off\r" + rows);
  EXPECT_THAT(terminal->Shown("(60 rows)"), Not(HasSubstr("paged")));
}

// Ctrl-C is a key of the pager's, and quitting it ends the result alone.
TEST_F(PromptTest, APagerMayEndEarly) {
  // Short sleeps: a program that the key meets while it begins never hears of it.
  const auto terminal =
      Open({"PAGER=trap 'echo caught; exit' INT; head -n 1; while :; do sleep 0.1; done"});
  terminal->Type(
      "with recursive n(i) as (select 1 union all select i + 1 from n where i < 60000) select i "
      "from n;\r");
  terminal->Shown("\r\n1\r\n");
  terminal->Type("\x03");
  terminal->Shown("caught");
  terminal->Shown("sextant> ");
  terminal->Type("select 6 * 7;\r");
  terminal->Shown("42");
}

}  // namespace
}  // namespace sextant::cli
