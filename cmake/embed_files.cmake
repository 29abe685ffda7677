# Writes OUTPUT, which has the contents of FILES (separated by commas) and FUNCTION. See SextantEmbed.cmake.
string(REPLACE "," ";" files "${FILES}")
set(arrays "")
set(rows "")
set(number 0)
foreach(file IN LISTS files)
  get_filename_component(name ${file} NAME)
  file(READ ${file} hex HEX)
  string(REGEX REPLACE "(..)" "0x\\1," bytes "${hex}")
  string(APPEND arrays "constexpr unsigned char kFile${number}[] = {${bytes}};\n")
  string(APPEND rows "    {\"${name}\", kFile${number}, sizeof kFile${number}},\n")
  math(EXPR number "${number} + 1")
endforeach()
string(REGEX MATCH "(.*)::(.*)" qualified ${FUNCTION})
file(WRITE ${OUTPUT} "// Made by cmake/embed_files.cmake.
#include <cstddef>
#include <string_view>

namespace ${CMAKE_MATCH_1} {
namespace {

${arrays}
struct Embedded {
  std::string_view name;
  const unsigned char* bytes;
  size_t size;
};
constexpr Embedded kFiles[] = {
${rows}};

}  // namespace

std::string_view ${CMAKE_MATCH_2}(std::string_view name) {
  for (const Embedded& file : kFiles) {
    if (file.name == name) return {reinterpret_cast<const char*>(file.bytes), file.size};
  }
  return {};
}

}  // namespace ${CMAKE_MATCH_1}
")
