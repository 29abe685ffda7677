// WorkFolder: a private temporary folder that is deleted with this object, and also if the process
// is killed. It is for files that need a name, as SQLite's do.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "common/process/system_command.h"

namespace sextant::cli {

struct WorkFolder {
  std::string path;
  std::unique_ptr<SystemCommand> remover;
};

absl::StatusOr<WorkFolder> MakeWorkFolder(const std::string& purpose);

}  // namespace sextant::cli
