// See config_file.h.
#include "cli/command/config_file.h"

#include <cstdlib>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/rpc/config_file.h"

namespace sextant::cli {
namespace {

const std::set<std::string> kKeys = {"dir",    "database", "endpoints",
                                     "output", "mode",     "timeout-ms"};

std::string ConfigPath(int argc, const char* const* argv) {
  for (int i = 1; i < argc; ++i) {
    const std::string_view argument(argv[i]);
    if (argument == "--config" && i + 1 < argc) return argv[i + 1];
    if (argument.substr(0, 9) == "--config=") return std::string(argument.substr(9));
  }
  const char* path = std::getenv("SEXTANT_CONFIG");
  return path == nullptr ? "" : path;
}

absl::Status Load(const std::string& path) {
  ASSIGN_OR_RETURN(const std::string text, file::Read(path));
  ASSIGN_OR_RETURN(const std::vector<rpc::ConfigEntry> entries, rpc::ParseConfig(text));
  for (const rpc::ConfigEntry& entry : entries) {
    if (!kKeys.contains(entry.key)) {
      return absl::InvalidArgumentError(Text("unknown key '", entry.key, "' (line ", entry.line,
                                             "); there are ", absl::StrJoin(kKeys, ", ")));
    }
    if (entry.values.empty()) continue;
    setenv(rpc::EnvironmentName(entry.key).c_str(), absl::StrJoin(entry.values, ",").c_str(),
           /*overwrite=*/0);
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status LoadConfigIntoEnvironment(int argc, const char* const* argv) {
  const std::string path = ConfigPath(argc, argv);
  const absl::Status status = path.empty() ? absl::OkStatus() : Load(path);
  if (status.ok()) return status;
  return absl::InvalidArgumentError(Text("config file ", path, ": ", status.message()));
}

}  // namespace sextant::cli
