# Writes OUTPUT, which defines PreloadLibrary (preloaded_faults.h) as the bytes of LIBRARY.
file(READ ${LIBRARY} hex HEX)
string(REGEX REPLACE "(..)" "\\\\x\\1" bytes "${hex}")
file(WRITE ${OUTPUT} "// Made by embed_preload.cmake.
#include <string_view>

namespace sextant::fault {
std::string_view PreloadLibrary() {
  static constexpr char kBytes[] = \"${bytes}\";
  return {kBytes, sizeof kBytes - 1};
}
}  // namespace sextant::fault
")
