# What `cmake --install` puts where: the programs, the client library for CMake and for pkg-config, the .proto files
# and the Python package. Components become packages (SextantPackages.cmake).
include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

set(cmake_folder ${CMAKE_INSTALL_LIBDIR}/cmake/sextant)
install(TARGETS sextant_public_client EXPORT sextant COMPONENT dev
        ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR}
        FILE_SET HEADERS DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/sextant)
install(EXPORT sextant NAMESPACE sextant:: FILE sextant-targets.cmake DESTINATION ${cmake_folder} COMPONENT dev)
# A program that was written against a release builds with every later one.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/sextant-config-version.cmake COMPATIBILITY AnyNewerVersion)
install(FILES cmake/sextant-config.cmake cmake/sextant-re2.cmake ${PROJECT_BINARY_DIR}/sextant-config-version.cmake
        DESTINATION ${cmake_folder} COMPONENT dev)

# pkg-config calls the same libraries by other names. They are needed to link, for ours is an archive.
get_target_property(externals sextant_public_client INTERFACE_LINK_LIBRARIES)
set(requires "")
foreach(target IN LISTS externals)
  string(REGEX REPLACE "^absl::" "absl_" target ${target})
  string(REGEX REPLACE "^gRPC::" "" target ${target})
  string(REGEX REPLACE "^protobuf::lib" "" target ${target})
  string(REGEX REPLACE "^OpenSSL::.*" "openssl" target ${target})
  if(NOT target STREQUAL "Threads::Threads")
    list(APPEND requires ${target})
  endif()
endforeach()
list(REMOVE_DUPLICATES requires)
list(JOIN requires " " requires)
file(RELATIVE_PATH up /${CMAKE_INSTALL_LIBDIR}/pkgconfig /) # the folder can be moved
configure_file(cmake/sextant.pc.in sextant.pc @ONLY)
install(FILES ${PROJECT_BINARY_DIR}/sextant.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT dev)

# For clients in other languages: protoc -I PREFIX/include sextant/v1/log.proto
install(FILES proto/sextant/v1/compute.proto proto/sextant/v1/log.proto proto/sextant/v1/sql.proto
              proto/sextant/v1/volume.proto
        DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/sextant/v1 COMPONENT dev)

set(SEXTANT_INSTALL_PYTHONDIR lib/python3/dist-packages CACHE STRING "Where the Python package is installed")
install(DIRECTORY client/python/sextant ${PROJECT_BINARY_DIR}/client/python/sextant
        DESTINATION ${SEXTANT_INSTALL_PYTHONDIR} COMPONENT python PATTERN __pycache__ EXCLUDE)
add_dependencies(sextant_public_client sextant_python) # whoever builds the C++ library can install both

if(SEXTANT_CLIENT_ONLY)
  return()
endif()

install(TARGETS sextant RUNTIME COMPONENT command)
install(FILES deploy/package/completion.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
        RENAME sextant COMPONENT command)
install(TARGETS sextant_sqlite sextant_sqlite_client LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT sqlite)
install(TARGETS sextant-storage-node sextant-compute-node sextant-edge-node RUNTIME COMPONENT server)
if(PROJECT_IS_TOP_LEVEL)
  include(SextantPackages)
endif()
