# sextant_python: the messages of the Python package. SextantInstall.cmake installs them with its sources.
set(generated "")
foreach(name compute log volume)
  set(proto ${PROJECT_SOURCE_DIR}/proto/sextant/v1/${name}.proto)
  set(base ${CMAKE_CURRENT_BINARY_DIR}/sextant/v1/${name}_pb2)
  add_custom_command(
    OUTPUT ${base}.py ${base}.pyi
    COMMAND ${PROTOC} -I ${PROJECT_SOURCE_DIR}/proto --python_out=${CMAKE_CURRENT_BINARY_DIR}
            --pyi_out=${CMAKE_CURRENT_BINARY_DIR} ${proto}
    DEPENDS ${proto}
    COMMENT "protoc ${name}.proto for Python")
  list(APPEND generated ${base}.py ${base}.pyi)
endforeach()
add_custom_target(sextant_python ALL DEPENDS ${generated})
