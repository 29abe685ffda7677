// See crash_restart.h.
#include "compute-node/server/crash_restart.h"

#include <fcntl.h>
#include <linux/close_range.h>
#include <signal.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <cstring>
#include <vector>

#include "common/base/text.h"
#include "common/rpc/log_queue.h"
#include "common/rpc/logging.h"
#include "compute-node/sql/guards/crash_book.h"
#include "sql/text/redact.h"

namespace sextant::server {
namespace {

using sql::CrashBook;

// What the next image is told, each in a variable of its environment.
enum Told { kBook, kRole, kListen, kMetrics, kHttp, kMysql, kToldCount };
constexpr const char* kNames[kToldCount] = {"SEXTANT_CRASH_BOOK",   "SEXTANT_CRASH_ROLE",
                                            "SEXTANT_CRASH_LISTEN", "SEXTANT_CRASH_METRICS",
                                            "SEXTANT_CRASH_HTTP",   "SEXTANT_CRASH_MYSQL"};
// "NAME=value"; a replaced one is never freed, for a handler may be reading it.
std::atomic<char*> told[kToldCount];

// Made before there are threads, for the handler may not allocate.
char** arguments = nullptr;
std::vector<char*>* environment = nullptr;  // ends with kToldCount places and a null

void Tell(Told what, const std::string& value) {
  told[what].store(::strdup(Text(kNames[what], "=", value).c_str()));
}

std::string TakeTold(Told what) {
  const char* const value = std::getenv(kNames[what]);
  const std::string taken = value != nullptr ? value : "";
  ::unsetenv(kNames[what]);
  return taken;
}

// Every file of this image goes with it, ports and locks first of all; its book stays.
void KeepOnlyTheBook() {
  constexpr int kFirst = STDERR_FILENO + 1;
  if (::close_range(kFirst, ~0u, CLOSE_RANGE_CLOEXEC) != 0) {  // Linux before 5.11
    for (int file = kFirst; file < 65'536; ++file) ::fcntl(file, F_SETFD, FD_CLOEXEC);
  }
  ::fcntl(CrashBook::file(), F_SETFD, 0);
}

// Calls only what a signal handler may call.
void BeginAnew(int signal) {
  static std::atomic_flag is_under_way = ATOMIC_FLAG_INIT;
  while (is_under_way.test_and_set()) ::pause();  // another thread's crash is being handled
  rpc::FlushLog();
  if (!CrashBook::Note()) {
    ::signal(signal, SIG_DFL);  // the faulty instruction runs once more, and ends the process
    is_under_way.clear();
    return;
  }
  KeepOnlyTheBook();
  sigset_t none;
  ::sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);  // the next image inherits it
  char** place = environment->data() + environment->size() - kToldCount - 1;
  for (const std::atomic<char*>& text : told) {
    if (char* const value = text.load(); value != nullptr) *place++ = value;
  }
  *place = nullptr;
  // Linux refuses to make other threads meanwhile, and who wanted one aborts: that must not end the
  // process before it has begun anew.
  ::signal(SIGABRT, [](int) {
    while (true) ::pause();
  });
  ::execve("/proc/self/exe", arguments, environment->data());
  ::_exit(128 + signal);
}

void BecomeWhatItWas(ComputeFlags* flags) {
  if (const std::string role = TakeTold(kRole); !role.empty()) flags->role = role;
  if (const std::string at = TakeTold(kListen); !at.empty()) flags->common.server.listen = at;
  if (const std::string at = TakeTold(kMetrics); !at.empty()) {
    flags->common.server.metrics_listen = at;
  }
  if (const std::string at = TakeTold(kHttp); !at.empty()) flags->http_listen = at;
  if (const std::string at = TakeTold(kMysql); !at.empty()) flags->mysql_listen = at;
  flags->takes_over = false;  // somebody may have been promoted since
  const CrashBook::Entry last = CrashBook::Entries().front();
  spdlog::error(
      "SQLite crashed on a statement, and the compute node restarted{}",
      rpc::Fields("crashes", last.times, "sql", sql::RedactSql(last.sql, 1000), "from_now_on",
                  last.times == 1 ? "runs without the optimiser" : "refused"));
}

}  // namespace

void RestartAfterCrashes(char** argv, ComputeFlags* flags) {
  const std::string file = TakeTold(kBook);
  if (!CrashBook::Open(file.empty() ? -1 : std::atoi(file.c_str()))) {
    spdlog::warn(
        "cannot allocate memory to record crashes: a crash of SQLite will end this process");
    return;
  }
  if (!file.empty()) BecomeWhatItWas(flags);
  arguments = argv;
  environment = new std::vector<char*>;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    environment->push_back(*variable);
  }
  environment->resize(environment->size() + kToldCount + 1);
  Tell(kBook, Text(CrashBook::file()));
  struct sigaction action {};
  action.sa_handler = &BeginAnew;
  for (const int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL}) ::sigaction(signal, &action, nullptr);
}

void KeepForRestart(const std::string& role) { Tell(kRole, role); }

void KeepForRestart(const std::string& listen, const std::string& metrics_listen,
                    const std::string& http_listen, const std::string& mysql_listen) {
  Tell(kListen, listen);
  Tell(kMetrics, metrics_listen);
  Tell(kHttp, http_listen);
  Tell(kMysql, mysql_listen);
}

}  // namespace sextant::server
