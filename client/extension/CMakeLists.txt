set(sources complaint.cc database.cc database_file.cc extension.cc forked.cc place.cc read_holds.cc vfs.cc volume_source.cc)

# sextant_extension: the VFS, linked with SQLite itself, for tests.
sextant_library(sextant_extension SOURCES ${sources} DEPS sextant_client sextant_sqlite_pages SQLite3::SQLite3)
target_compile_definitions(sextant_extension PUBLIC SQLITE_CORE)
sextant_test(extension_test WHOLE SOURCES database_test.cc place_test.cc vfs_test.cc
             DEPS sextant_extension sextant_testing)

# What SQLite loads: sextant.so, and beside it sextant-client.so with the client library. It calls the SQLite of the
# program through pointers, so the VFS is compiled once more.
sextant_units(units sextant_sqlite_client entry.cc ${sources})
add_library(sextant_sqlite_client MODULE ${units})
sextant_reads_headers(sextant_sqlite_client shell)
target_link_libraries(sextant_sqlite_client PRIVATE sextant_options sextant_client sextant_sqlite_pages)
target_link_options(sextant_sqlite_client PRIVATE LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
set_target_properties(sextant_sqlite_client PROPERTIES LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)

add_library(sextant_sqlite MODULE loader.c)
target_link_libraries(sextant_sqlite PRIVATE ${CMAKE_DL_LIBS})
add_dependencies(sextant_sqlite sextant_sqlite_client)
set_target_properties(sextant_sqlite PROPERTIES OUTPUT_NAME sextant)
set_target_properties(sextant_sqlite_client PROPERTIES OUTPUT_NAME sextant-client)
set_target_properties(sextant_sqlite sextant_sqlite_client PROPERTIES PREFIX "" C_VISIBILITY_PRESET hidden
                      LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib)

if(SEXTANT_BUILD_TESTS AND NOT SEXTANT_SANITIZER)
  add_library(sextant_foreign MODULE foreign.c)
  # Debian's own Python, as others may be built without extensions, and Debian's libstdc++, also beside the compiler's.
  sextant_command_test(extension_cluster_test USES cluster LABELS integration
                       COMMAND env LD_LIBRARY_PATH=/usr/lib/${CMAKE_LIBRARY_ARCHITECTURE}
                               /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/cluster_test.py $<TARGET_FILE_DIR:sextant>
                               $<TARGET_FILE:sextant_sqlite> $<TARGET_FILE:sextant_foreign>)
endif()
