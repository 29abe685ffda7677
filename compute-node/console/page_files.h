// The files of page/, as embed.cmake puts them into the program.
#pragma once

#include <string_view>

namespace sextant::frontend {

struct PageFile {
  std::string_view name;  // "console.css"
  std::string_view text;  // of a name that there is none of: empty
};
PageFile FindPageFile(std::string_view name);

}  // namespace sextant::frontend
