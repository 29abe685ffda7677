# Writes OUTPUT, which has the contents of FILES (separated by commas) and FindPageFile (page_files.h).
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
file(WRITE ${OUTPUT} "// Made by embed.cmake of the files in compute-node/console/page.
#include \"compute-node/console/page_files.h\"

#include <cstddef>

namespace sextant::frontend {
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

PageFile FindPageFile(std::string_view name) {
  for (const Embedded& file : kFiles) {
    if (file.name == name) return {name, {reinterpret_cast<const char*>(file.bytes), file.size}};
  }
  return {name, {}};
}

}  // namespace sextant::frontend
")
