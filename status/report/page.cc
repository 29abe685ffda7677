// See page.h.
#include "status/report/page.h"

#include <sys/stat.h>

#include <cerrno>
#include <nlohmann/json.hpp>

#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/json/json_text.h"

namespace sextant::report {

std::string_view PageFileText(std::string_view name);  // cmake/SextantEmbed.cmake

namespace {

// A page in a file cannot import modules, so they become one. Their names must differ therefore.
std::string JoinModules(std::initializer_list<std::string_view> names) {
  std::string joined;
  for (const std::string_view name : names) {
    for (const absl::string_view line : absl::StrSplit(std::string(PageFileText(name)), '\n')) {
      if (!absl::StartsWith(line, "import ")) joined += Text(line, "\n");
    }
  }
  return joined;
}

}  // namespace

std::string NewFolderName() {
  for (int number = 1;; ++number) {
    std::string name = Text("sextant-report-", number);
    if (mkdir(name.c_str(), ACCESSPERMS) == 0 || errno != EEXIST) return name;
  }
}

absl::Status WritePage(const std::string& path, std::string_view script,
                       const nlohmann::ordered_json& data) {
  // Without "<", no text in the data can end its element.
  const std::string json = absl::StrReplaceAll(JsonText(data), {{"<", "\\u003c"}});
  const std::string page = Text(
      "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n"
      "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
      "<title>Sextant</title>\n<style>\n",
      PageFileText("console.css"), PageFileText("report.css"),
      "</style>\n<noscript>This page needs JavaScript.</noscript>\n<div id=\"report\"></div>\n"
      "<script id=\"data\" type=\"application/json\">",
      json, "</script>\n<script type=\"module\">\n",
      JoinModules({"text.js", "chart.js", "report.js", script}), "</script>\n</html>\n");
  return file::WriteAtomically(path, page, file::kPublic);
}

}  // namespace sextant::report
