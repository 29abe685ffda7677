# sextant_extension: the VFS, linked with SQLite itself, for tests.
sextant_library(sextant_extension
                SOURCES complaint.cc database.cc database_file.cc extension.cc forked.cc place.cc read_holds.cc vfs.cc
                ALONE volume_source.cc
                DEPS sextant_client sextant_page_one sextant_btree SQLite3::SQLite3)
target_compile_definitions(sextant_extension PUBLIC SQLITE_CORE)
sextant_test(extension_test WHOLE SOURCES database_test.cc place_test.cc vfs_test.cc
             DEPS sextant_extension sextant_testing)

# What SQLite loads: sextant.so, and beside it sextant-client.so with the client library. Shared libraries take
# position-independent code, so the few sources that it needs are compiled once more; the servers keep theirs as it is.
set(CLIENT_SIDE entry.cc)
foreach(name channel tls_context status steady_waits tls)
  list(APPEND CLIENT_SIDE ${PROJECT_SOURCE_DIR}/common/rpc/${name}.cc)
endforeach()
set(AS_THEY_ARE)
foreach(target sextant_base sextant_file sextant_run sextant_frames sextant_channel sextant_roles sextant_access
               sextant_node_status sextant_page_one sextant_btree sextant_sql_text sextant_sql_wire sextant_client sextant_extension sextant_proto)
  get_target_property(folder ${target} SOURCE_DIR)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.cc$")
  foreach(source IN LISTS sources)
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${folder})
    if(source MATCHES "/(compute|sql|volume)\\.pb\\.cc$|\\.unit([2-9]|1[0-9])\\.cc$")
      list(APPEND AS_THEY_ARE ${source}) # it gives names of another one to other things
    elseif(NOT source MATCHES "/(storage|redo|binlog)\\.(grpc\\.)?pb\\.cc$")
      list(APPEND CLIENT_SIDE ${source})
    endif()
  endforeach()
endforeach()
if(SEXTANT_FILES_A_UNIT GREATER 1) # every target has a namespace, so one unit can take a file of each
  set(SEXTANT_FILES_A_UNIT 100)
endif()
sextant_units(CLIENT_SIDE_UNITS sextant_sqlite_client ${CLIENT_SIDE})

add_library(sextant_sqlite_client MODULE ${CLIENT_SIDE_UNITS} ${AS_THEY_ARE})
add_dependencies(sextant_sqlite_client sextant_proto)
get_target_property(PROTO_INCLUDES sextant_proto_headers INTERFACE_INCLUDE_DIRECTORIES)
target_include_directories(sextant_sqlite_client SYSTEM PRIVATE ${PROTO_INCLUDES})
target_compile_options(sextant_sqlite_client PRIVATE -O1 -g0 -ffunction-sections -fdata-sections) # it waits for gRPC
target_link_options(sextant_sqlite_client PRIVATE -Wl,--as-needed -Wl,--gc-sections
                    -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
set_target_properties(sextant_sqlite_client PROPERTIES LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
target_link_libraries(sextant_sqlite_client PRIVATE sextant_options gRPC::grpc++ protobuf::libprotobuf OpenSSL::SSL
                      OpenSSL::Crypto absl::status absl::statusor absl::strings absl::time Threads::Threads)

add_library(sextant_sqlite MODULE loader.c)
target_link_libraries(sextant_sqlite PRIVATE ${CMAKE_DL_LIBS})
add_dependencies(sextant_sqlite sextant_sqlite_client)
set_target_properties(sextant_sqlite PROPERTIES OUTPUT_NAME sextant)
set_target_properties(sextant_sqlite_client PROPERTIES OUTPUT_NAME sextant-client)
set_target_properties(sextant_sqlite sextant_sqlite_client PROPERTIES
                      PREFIX "" C_VISIBILITY_PRESET hidden CXX_VISIBILITY_PRESET hidden VISIBILITY_INLINES_HIDDEN ON
                      LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/lib)

if(SEXTANT_BUILD_TESTS AND NOT SEXTANT_SANITIZER)
  add_library(sextant_foreign MODULE foreign.c)
  # Debian's own: others may be built without extensions.
  sextant_command_test(extension_cluster_test USES cluster LABELS integration
                       COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/cluster_test.py $<TARGET_FILE_DIR:sextant>
                               $<TARGET_FILE:sextant_sqlite> $<TARGET_FILE:sextant_foreign>)
endif()
