// See service_unit.h.
#include "agent/server/service_unit.h"

#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "agent/server/credentials.h"
#include "agent/server/machine_folder.h"
#include "agent/server/server_plan.h"
#include "common/args/command.h"
#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/json/json_text.h"
#include "common/process/system_command.h"
#include "local-cluster/cluster_state.h"

namespace sextant::fleet {
namespace {

constexpr char kServiceConfig[] = "/etc/sextant/agent.yaml";
constexpr char kServiceUser[] = "sextant";

// A value in JSON is one in YAML too, whatever characters it has.
std::string ConfigOf(const args::Command& app) {
  std::string text =
      "# Settings of the service `sextant`. Keys are the flags of `sextant start --help`.\n";
  for (const args::Option* option : app.get_options()) {
    if (option->count() == 0 || !option->get_configurable()) continue;
    const std::string& key = option->get_lnames().front();
    if (key == "token-file") continue;
    const std::vector<std::string> values = option->reduced_results();
    text += Text(key, ": ",
                 JsonText(values.size() == 1 ? nlohmann::json(values[0]) : nlohmann::json(values)),
                 "\n");
  }
  return text;
}

absl::Status GiveToService(const std::string& dir, const passwd& user) {
  for (const char* inner :
       {"", "/logins", "/logs", "/run", "/tls", "/tls/ca.pem", "/tls/machine.pem"}) {
    const std::string path = dir + inner;
    if (lchown(path.c_str(), user.pw_uid, user.pw_gid) != 0 && errno != ENOENT) {
      return file::Error("change the owner of", path, errno);
    }
  }
  return absl::OkStatus();
}

// A new file system belongs to root. The folder of a node may be a link to one.
absl::Status GiveDisksToService(const AgentFlags& flags, const passwd& user) {
  const std::string name = NameOfMachine(flags);
  for (int i = 0; i < flags.storage_nodes.value_or(0); ++i) {
    const std::string path = cli::DataPath(flags.dir, StorageNodeName(name, i));
    // The service could otherwise get any folder by a link of its own.
    struct stat entry {};
    if (lstat(path.c_str(), &entry) != 0 || entry.st_uid != 0) continue;
    if (chown(path.c_str(), user.pw_uid, user.pw_gid) != 0) {
      return file::Error("change the owner of", path, errno);
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckMayInstallService(const AgentFlags& flags) {
  std::error_code error;
  if (!std::filesystem::exists("/run/systemd/system", error)) {
    return absl::FailedPreconditionError(
        "systemd does not run on this machine: give --background instead of --service");
  }
  if (getpwnam(kServiceUser) == nullptr) {
    return absl::FailedPreconditionError("--service needs the package sextant-server");
  }
  if (geteuid() != 0) return absl::PermissionDeniedError("--service needs root: run it with sudo");
  if (flags.shares_dir) return absl::InvalidArgumentError("--service works without --share-dir");
  return absl::OkStatus();
}

absl::Status InstallService(const args::Command& app, const AgentFlags& flags) {
  const passwd* const user = getpwnam(kServiceUser);
  SEXTANT_CHECK(user != nullptr);
  RETURN_IF_ERROR(MakeMachineFolder(flags.dir));
  RETURN_IF_ERROR(PrepareCredentials(flags, flags.dir).status());
  RETURN_IF_ERROR(GiveToService(flags.dir, *user));
  RETURN_IF_ERROR(GiveDisksToService(flags, *user));
  RETURN_IF_ERROR(file::WriteAtomically(kServiceConfig, ConfigOf(app), file::kPublic));
  std::error_code error;  // the umask may have closed it to the service
  std::filesystem::permissions(kServiceConfig, std::filesystem::perms{file::kPublic}, error);
  ASSIGN_OR_RETURN(const auto systemctl,
                   cli::SystemCommand::Start("systemctl enable --quiet sextant.service && "
                                             "systemctl restart sextant.service",
                                             cli::SystemCommand::Pipe::kNone));
  if (systemctl->Wait() == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "the service did not start: `journalctl --unit sextant` shows why");
}

}  // namespace sextant::fleet
