// See settings.h.
#include "postgres/core/settings.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/base/text.h"

namespace sextant::postgres {
namespace {

using Settings = std::vector<std::pair<std::string, std::string>>;

std::string SettingLines(const Settings& settings) {
  std::string lines;
  for (const auto& [name, value] : settings) lines += SettingLine(name, value);
  return lines;
}

template <typename Predicate>
std::string WithoutLines(std::string_view file, Predicate is_unwanted) {
  if (file.ends_with('\n')) file.remove_suffix(1);
  const std::vector<std::string> lines = absl::StrSplit(Text(file), '\n');
  std::string kept;
  for (const std::string& line : lines) {
    const std::string plain = absl::AsciiStrToLower(absl::StripAsciiWhitespace(line));
    if (!is_unwanted(plain.substr(0, plain.find_first_of(" \t=")), line)) kept += line + "\n";
  }
  return kept;
}

}  // namespace

std::string SettingLine(std::string_view name, std::string_view value) {
  return Text(name, " = '", absl::StrReplaceAll(Text(value), {{"'", "''"}, {"\\", "\\\\"}}), "'\n");
}

std::string RecoverySettings(Timeline timeline) {
  const std::string file = Text(kRecoveryFolder, "/%f");
  // Status 1 ends the recovery, as if there were no more WAL. Status 255 aborts it.
  const std::string fetch =
      Text("grep -qx %f ", kRecoveryFolder, "/", kRecoveryListFile, "; case $? in 0) cp ", file,
           " \"%p\" || exit 255;; 1) exit 1;; *) exit 255;; esac");
  return SettingLines(
      {{"restore_command", fetch},
       {"recovery_end_command", Text("chmod u+w ", kTablespaceLinks, "; rm -r ", kRecoveryFolder)},
       {"recovery_target_timeline", Text(timeline)},
       {"recovery_target", ""},
       {"recovery_target_lsn", ""},
       {"recovery_target_name", ""},
       {"recovery_target_time", ""},
       {"recovery_target_xid", ""},
       {"recovery_min_apply_delay", "0"},
       {"archive_cleanup_command", ""},
       {"hot_standby", "off"}});  // no client sees an earlier state
}

std::string AutoSettings(std::string_view before, const RestoredRole& role) {
  Settings settings = {{"sextant.restore_id", role.restore_id},
                       {"synchronous_standby_names", role.standby}};
  if (!role.standby.empty()) settings.emplace_back("synchronous_commit", "on");
  if (role.is_copy) {  // it must not disturb the archive and the publishers of the original
    settings.emplace_back("archive_mode", "off");
    settings.emplace_back("max_logical_replication_workers", "0");
  }
  const std::string include =
      Text("include_if_exists '", kRecoveryFolder, "/", kRecoverySettingsFile, "'");
  const auto is_replaced = [&](const std::string& name, const std::string& line) {
    const auto has_name = [&](const auto& setting) { return setting.first == name; };
    return line == include || std::ranges::any_of(settings, has_name);
  };
  return Text(WithoutLines(before, is_replaced), SettingLines(settings), include, "\n");
}

std::string MainSettings(std::string_view before) {
  return WithoutLines(before, [](const std::string& name, const std::string&) {
    return name == "data_directory" || name == "external_pid_file";
  });
}

}  // namespace sextant::postgres
