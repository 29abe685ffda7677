// See work_folder.h.
#include "cli/operations/backup/work_folder.h"

#include "cli/command/shell_word.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/scratch.h"
#include "common/run/clock.h"

namespace sextant::cli {

// The remover waits for the end of a pipe, which the kernel closes however this process ends. It
// ignores the signals that a terminal or a supervisor sends to the whole group.
absl::StatusOr<WorkFolder> MakeWorkFolder(const std::string& purpose) {
  WorkFolder folder{Text(file::ScratchFolder(), "/sextant-", purpose, "-", run::Random64())};
  ASSIGN_OR_RETURN(folder.remover,
                   SystemCommand::Start("trap '' HUP INT QUIT TERM; read -r line; rm -rf -- " +
                                            ShellWord(folder.path),
                                        SystemCommand::Pipe::kToIt));
  RETURN_IF_ERROR(file::MakePrivateDirectory(folder.path));
  return folder;
}

}  // namespace sextant::cli
