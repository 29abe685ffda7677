# Compiles files into a program.
#
#   sextant_embed(result function file...)   sets `result` to a source that defines `function`
#
# `function` is a qualified name. It takes the name of a file and returns its content, both as std::string_view, and
# returns nothing for an unknown name.
function(sextant_embed result function)
  string(MAKE_C_IDENTIFIER ${function} name)
  set(source ${CMAKE_CURRENT_BINARY_DIR}/${name}.cc)
  set(script ${PROJECT_SOURCE_DIR}/cmake/embed_files.cmake)
  string(REPLACE ";" "," files "${ARGN}")
  add_custom_command(OUTPUT ${source} DEPENDS ${ARGN} ${script} VERBATIM
                     COMMAND ${CMAKE_COMMAND} -D FILES=${files} -D FUNCTION=${function} -D OUTPUT=${source} -P ${script})
  set_source_files_properties(${source} PROPERTIES SKIP_PRECOMPILE_HEADERS ON) # They would only cost time.
  set(${result} ${source} PARENT_SCOPE)
endfunction()
