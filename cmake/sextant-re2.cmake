# Defines re2::re2 before gRPC looks for it. gRPC would ask pkg-config many times, and in Debian 13 that takes a minute,
# for it walks every path through Abseil's packages.
if(NOT TARGET re2::re2)
  find_package(re2 CONFIG QUIET)
endif()
if(NOT TARGET re2::re2)
  find_library(SEXTANT_RE2_LIBRARY re2 REQUIRED)
  add_library(re2::re2 INTERFACE IMPORTED)
  set_target_properties(re2::re2 PROPERTIES INTERFACE_LINK_LIBRARIES ${SEXTANT_RE2_LIBRARY}
                                            INTERFACE_COMPILE_OPTIONS -pthread)
endif()
