# Compiles everything again after an upgrade of the system's headers or of the compiler.
#
# A package gives its files the time at which it was made, so an upgraded header can be older than the objects that
# were compiled from its predecessor. Each build therefore begins with system_stamp.sh, and every object depends on its
# stamp. No command line changes, so ccache still serves the objects whose headers are the same.
set(SEXTANT_SYSTEM_STAMP ${PROJECT_BINARY_DIR}/system.stamp)

function(sextant_depend_on_system folder)
  get_property(targets DIRECTORY ${folder} PROPERTY BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    if(type MATCHES "UTILITY|INTERFACE_LIBRARY")
      continue()
    endif()
    get_target_property(sources ${target} SOURCES)
    list(FILTER sources INCLUDE REGEX "\\.cc?$")
    list(TRANSFORM sources PREPEND ${folder}/ REGEX "^[^/]")
    get_target_property(headers ${target} PRECOMPILE_HEADERS)
    if(headers) # the source that CMake generates for them
      get_target_property(output ${target} BINARY_DIR)
      list(APPEND sources ${output}/CMakeFiles/${target}.dir/cmake_pch.hxx.cxx)
    endif()
    set_property(SOURCE ${sources} TARGET_DIRECTORY ${target} APPEND PROPERTY OBJECT_DEPENDS ${SEXTANT_SYSTEM_STAMP})
    add_dependencies(${target} sextant_system)
  endforeach()
  get_property(folders DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
  foreach(below IN LISTS folders)
    sextant_depend_on_system(${below})
  endforeach()
endfunction()

function(sextant_watch_system)
  add_custom_target(sextant_system
                    COMMAND ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/system_stamp.sh ${SEXTANT_SYSTEM_STAMP}
                            ${CMAKE_CXX_COMPILER} ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES} ${SQLite3_INCLUDE_DIRS}
                    BYPRODUCTS ${SEXTANT_SYSTEM_STAMP}
                    COMMENT "Checking the system's headers" VERBATIM)
  sextant_depend_on_system(${PROJECT_SOURCE_DIR})
endfunction()

if(PROJECT_IS_TOP_LEVEL)
  cmake_language(DEFER CALL sextant_watch_system) # once all targets are declared
endif()
