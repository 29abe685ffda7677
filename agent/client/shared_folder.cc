// See shared_folder.h.
#include "agent/client/shared_folder.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "agent/client/agent_calls.h"
#include "agent/core/reports.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/run/clock.h"

namespace sextant::fleet {

std::vector<absl::Status> CheckSharedFolder(const std::vector<MachineReport>& machines,
                                            const std::string& folder) {
  v1::ProbeFolderRequest request;
  request.set_folder(folder);
  request.set_mark(run::Random64());
  const auto ask = [&request](const MachineReport& machine, v1::ProbeFolderRequest::Step step) {
    request.set_step(step);
    return IsLive(machine) ? ProbeFolder(machine.address(), request)
                           : absl::UnavailableError("it does not answer");
  };
  std::vector<absl::Status> outcomes;
  const MachineReport* creator = nullptr;
  for (const MachineReport& machine : machines) {
    if (creator == nullptr) {
      if (outcomes.emplace_back(ask(machine, v1::ProbeFolderRequest::CREATE)).ok())
        creator = &machine;
    } else if (absl::IsNotFound(
                   outcomes.emplace_back(ask(machine, v1::ProbeFolderRequest::FIND)))) {
      outcomes.back() =
          absl::NotFoundError(Text("it does not see what ", creator->name(), " writes there"));
    }
  }
  if (creator != nullptr) ask(*creator, v1::ProbeFolderRequest::REMOVE).IgnoreError();
  return outcomes;
}

absl::Status AnswerFolderProbe(const v1::ProbeFolderRequest& request) {
  std::filesystem::path folder = request.folder();
  if (!folder.is_absolute()) return absl::InvalidArgumentError("the path is not absolute");
  while (folder.has_relative_path() && access(folder.c_str(), F_OK) != 0)
    folder = folder.parent_path();
  if (access(folder.c_str(), W_OK) != 0) return file::Error("write to", folder.string(), errno);
  const std::string mark = folder / Text(".sextant-probe-", request.mark());
  if (request.step() == v1::ProbeFolderRequest::REMOVE) {
    return unlink(mark.c_str()) == 0 ? absl::OkStatus() : file::Error("delete", mark, errno);
  }
  const bool creates = request.step() == v1::ProbeFolderRequest::CREATE;
  return file::File::Open(mark, O_RDONLY | (creates ? O_CREAT | O_EXCL : 0)).status();
}

}  // namespace sextant::fleet
