// See command.h.
#include "tests/integration/command.h"

#include <sys/wait.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "common/base/text.h"
#include "tests/support/folders.h"
#include "tests/support/temporary_folder.h"

namespace sextant::testing {
namespace {

std::string Slurp(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

}  // namespace

CommandResult RunCommand(const std::string& command) {
  const TemporaryFolder folder;
  const std::string out = folder.path() + "/out", err = folder.path() + "/err";
  const std::string line = Text(ScopedFailover::ShellPrefix(), command);
  const int status = std::system(Text("( ", line, " ) </dev/null >", out, " 2>", err).c_str());
  const int exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  return {exit_code, Slurp(out), Slurp(err)};
}

std::string BinaryPath(const std::string& name) {
  const char* const chosen = std::getenv("SEXTANT_BIN_DIR");
  return Text(chosen != nullptr ? chosen : ProgramFolder(), "/", name);
}

bool IsLogCollected(const std::string& directory) {
  const std::string status =
      RunCommand(BinaryPath("sextant") + " cluster status --output json --dir " + directory).output;
  return status.find("\"log_start\": ") != std::string::npos &&
         status.find("\"log_start\": 0") == std::string::npos;
}

}  // namespace sextant::testing
