// Dot commands of the shell: .tables, .mode, .import, ... after those of the sqlite3 shell.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cli/sql/dump_writer.h"

namespace sextant::cli {

class Shell;
using Words = std::vector<std::string>;  // of a command's line; [0] is the command without its dot

// Runs one line that begins with a dot. Errors go to Shell::Fail.
void RunDotCommand(Shell* shell, const std::string& line);

// With their dots, for completion.
std::vector<std::string> DotCommandNames();

// Words of a line: parted by blanks; '...' as it stands, all others with escapes: \n \t \037 \\.
// Pure.
Words SplitWords(const std::string& line);

// on, off and what else people say for them. INVALID_ARGUMENT leaves `value` as it is.
absl::Status SetBool(const std::string& word, bool* value);
// What does the same as a command of the sqlite3 shell that is not here, or why nothing does.
std::string InsteadOf(const std::string& command);

// In schema_commands.cc.
absl::Status ShowTables(Shell* shell, const Words& words);
absl::Status ShowIndexes(Shell* shell, const Words& words);
absl::Status ShowSchema(Shell* shell, const Words& words);
absl::Status ShowFullSchema(Shell* shell, const Words& words);
absl::Status ShowDatabases(Shell* shell, const Words& words);

// In output_commands.cc.
absl::Status SetMode(Shell* shell, const Words& words);
absl::Status SetHeaders(Shell* shell, const Words& words);
absl::Status SetSeparator(Shell* shell, const Words& words);
absl::Status SetWidths(Shell* shell, const Words& words);
absl::Status SetExplain(Shell* shell, const Words& words);
absl::Status SetPager(Shell* shell, const Words& words);
absl::Status RedirectOutput(Shell* shell, const Words& words);
absl::Status ShowSettings(Shell* shell, const Words& words);

// In files of their own: .dump and what reads all of the database at one read point, in a
// transaction that is open or in one for itself; .import; .backup and .restore; .parameter.
absl::Status AtOneReadPoint(
    Shell* shell, const std::function<absl::Status(const DumpWriter::Query& query)>& read);
absl::Status DumpDatabase(Shell* shell, const Words& words);
absl::Status ImportCsv(Shell* shell, const std::vector<std::string>& arguments);
absl::Status BackUp(Shell* shell, const std::string& path);
absl::Status Restore(Shell* shell, const std::string& file);
absl::Status SetParameter(Shell* shell, const std::vector<std::string>& arguments);

}  // namespace sextant::cli
