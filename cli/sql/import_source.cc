// See import_source.h.
#include "cli/sql/import_source.h"

#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "cli/sql/value_text.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

constexpr char kUsage[] =
    "usage: .import FILE TABLE ?--csv? ?--ascii? ?--skip N? ?--schema NAME? "
    "?--empty-rows skip|keep? (FILE may be |COMMAND)";

// As a word of a command's line.
std::string AsWord(const std::string& text) {
  return text.find_first_of(" \t'\"\\") == std::string::npos ? text : JsonString(text);
}

absl::Status SetSeparators(const PrintOptions& print, ImportSource* source) {
  source->is_separator_asked = !print.separator.empty();
  const std::string separator = source->is_separator_asked ? print.separator
                                : print.mode == "tabs"     ? "\t"
                                                           : ",";
  if (separator.size() != 1) {
    return absl::InvalidArgumentError(
        Text("the field separator must be one character, not '", separator, "': see .separator"));
  }
  source->separator = separator[0];
  // Lines end as they do in files, whatever .mode wrote.
  const std::string& row_end = print.row_end;
  if (row_end.size() == 1 && row_end != "\n") source->row_end = row_end[0];
  return absl::OkStatus();
}

void UseAscii(ImportSource* source) {
  source->separator = '\x1f';
  source->row_end = '\x1e';
  source->has_quotes = false;
  source->is_separator_asked = true;
}

}  // namespace

std::string ImportSource::QuotedTable() const {
  return schema.empty() ? QuotedName(table) : Text(QuotedName(schema), ".", QuotedName(table));
}

std::string ImportSource::CommandFrom(int64_t records) const {
  return Text(".import", records > 0 ? Text(" --skip ", records) : "",
              empty_rows == EmptyRows::kSkip ? " --empty-rows skip" : "",
              empty_rows == EmptyRows::kKeep ? " --empty-rows keep" : "",
              schema.empty() ? "" : Text(" --schema ", AsWord(schema)), " ", AsWord(file), " ",
              AsWord(table));
}

absl::StatusOr<ImportSource> ParseImport(const std::vector<std::string>& arguments,
                                         const PrintOptions& print) {
  ImportSource source;
  std::vector<std::string> names;
  bool is_csv = false;
  bool is_ascii = print.mode == "ascii" && print.separator.empty();
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& word = arguments[i];
    const std::string option = word.substr(0, 2) == "--" ? word.substr(1) : word;
    const bool has_value = i + 1 < arguments.size();
    if (option == "-csv") {
      is_csv = true;
    } else if (option == "-ascii") {
      is_ascii = true;
    } else if (option == "-v") {
      continue;  // sqlite3's option has no effect here
    } else if (option == "-schema" && has_value) {
      source.schema = arguments[++i];
    } else if (option == "-empty-rows" && has_value) {
      const std::string& choice = arguments[++i];
      if (choice != "skip" && choice != "keep") return absl::InvalidArgumentError(kUsage);
      source.empty_rows =
          choice == "skip" ? ImportSource::EmptyRows::kSkip : ImportSource::EmptyRows::kKeep;
    } else if (option == "-skip" && has_value) {
      if (!absl::SimpleAtoi(arguments[++i], &source.skip) || source.skip < 0) {
        return absl::InvalidArgumentError(kUsage);
      }
    } else if (option[0] == '-' && option.size() > 1) {
      return absl::InvalidArgumentError(Text("there is no option ", word, "; ", kUsage));
    } else {
      names.push_back(word);
    }
  }
  if (names.size() != 2) return absl::InvalidArgumentError(kUsage);
  source.file = names[0];
  source.table = names[1];
  if (is_csv) {
    // People also say --csv of a file with semicolons.
    source.is_separator_asked = print.separator == ",";
  } else if (is_ascii) {
    UseAscii(&source);
  } else {
    RETURN_IF_ERROR(SetSeparators(print, &source));
  }
  return source;
}

std::vector<std::string> DistinctNames(std::vector<std::string> names) {
  std::map<std::string, int> counts;
  for (const std::string& name : names) ++counts[absl::AsciiStrToLower(name)];
  for (size_t i = 0; i < names.size(); ++i) {
    if (counts[absl::AsciiStrToLower(names[i])] > 1) names[i] += Text("_", i + 1);
  }
  return names;
}

}  // namespace sextant::cli
