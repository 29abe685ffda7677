// The files of page/, as cmake/SextantEmbed.cmake puts them into the program.
#pragma once

#include <string_view>

namespace sextant::frontend {

struct ConsoleFile {
  std::string_view name;  // "console.css"
  std::string_view text;  // of a name that there is none of: empty
};
std::string_view PageFileText(std::string_view name);
inline ConsoleFile FindPageFile(std::string_view name) { return {name, PageFileText(name)}; }

}  // namespace sextant::frontend
