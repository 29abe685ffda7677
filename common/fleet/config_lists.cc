// See config_lists.h.
#include "common/fleet/config_lists.h"

#include <filesystem>
#include <utility>

#include "common/base/status.h"
#include "common/file/file.h"
#include "common/rpc/config_file.h"

namespace sextant::fleet {
namespace {

absl::StatusOr<ConfigLists::Lists> ListsIn(const std::string& text) {
  ASSIGN_OR_RETURN(std::vector<rpc::ConfigEntry> entries, rpc::ParseConfig(text));
  if (entries.empty()) return absl::InvalidArgumentError("it is empty");
  ConfigLists::Lists lists;
  for (rpc::ConfigEntry& entry : entries) lists[entry.key] = std::move(entry.values);
  return lists;
}

}  // namespace

ConfigLists::ConfigLists(const std::string& path, Lists in_use) : at_start_(std::move(in_use)) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return;
  absl::StatusOr<Lists> in_file = ListsIn(file::Read(path).value_or(""));
  if (!in_file.ok()) return;
  for (const auto& [key, values] : at_start_) {
    if ((*in_file)[key] == values) reloaded_.insert(key);
  }
}

absl::StatusOr<ConfigLists::Lists> ConfigLists::Parse(const std::string& text) const {
  ASSIGN_OR_RETURN(Lists in_file, ListsIn(text));
  Lists lists = at_start_;
  for (const std::string& key : reloaded_) lists[key] = std::move(in_file[key]);
  return lists;
}

}  // namespace sextant::fleet
