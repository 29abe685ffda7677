// SetAsideFolder: where a storage node keeps damaged files until their content has been replaced.
//
// The peers may be damaged too, and the files may then be all that is left. The node never reads
// them again. docs/design/damage.md, "Damaged files", says when they are removed.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace sextant::storage {

class SetAsideFolder {
 public:
  explicit SetAsideFolder(const std::string& data_directory) : path_(data_directory + "/damaged") {}

  // Durably moves a file or a folder here. Move and Link succeed if it is missing.
  absl::Status Move(const std::string& path) const;
  // Gives a file that is about to be deleted a second name here. A file system without hard links
  // does not keep it.
  absl::Status Link(const std::string& path) const;

  // In ascending order.
  std::vector<std::string> List() const;
  uint64_t Bytes() const;
  absl::Status Remove(const std::vector<std::string>& names) const;

  const std::string& path() const { return path_; }

 private:
  std::string NewPathFor(const std::string& path) const;

  std::string path_;
};

}  // namespace sextant::storage
