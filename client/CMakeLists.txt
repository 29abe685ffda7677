# client: targets

# sextant_client: SQL and the log service from C++ (session.h, volume.h); nothing of the servers.
sextant_library(sextant_client RPC
                ALONE moment_text.cc
                SOURCES access.cc append_channels.cc append_link.cc append_pipe.cc channel_socket.cc channel_stream.cc
                        convert.cc directory.cc errors.cc held_point.cc log_follower.cc network.cc
                        node_book.cc node_report.cc open_session.cc record_follower.cc record_logs.cc record_writer.cc
                        retry.cc session.cc session_admin.cc sql_calls.cc sql_stream.cc volume.cc volume_calls.cc volume_scan.cc
                DEPS sextant_access sextant_base sextant_channel sextant_connect sextant_node_status sextant_proto sextant_run
                     sextant_append_frames sextant_raw sextant_sql_wire)

# sextant::client, for programs elsewhere. A header that they may include is a line here, and is installed.
sextant_public_library(client TARGET sextant_client HEADERS
  client/access.h
  client/errors.h
  client/options.h
  client/record_logs.h
  client/session.h
  client/types.h
  client/volume.h
  client/volume_types.h
  common/base/status.h
  sql/request/outcome.h
  sql/request/value.h)
sextant_former_header(client common/sql/outcome.h sql/request/outcome.h)
sextant_former_header(client common/sql/value.h sql/request/value.h)

# sextant_change_stream: row changes (change_stream.h). It is part of sextant::client where SQLite is found, and only
# programs that use it have to link SQLite.
if(TARGET sextant_changes)
  sextant_library(sextant_change_stream RPC
                  SOURCES change_feed.cc change_stream.cc change_teller.cc shard_changes.cc shard_logs.cc
                  DEPS sextant_changes sextant_client sextant_shard_parts)
  sextant_linked(sextant_client with_client unused)
  sextant_linked(sextant_change_stream with_stream unused)
  list(REMOVE_ITEM with_stream ${with_client})
  sextant_objects_of(objects ${with_stream})
  target_sources(sextant_public_client PRIVATE ${objects}
                 PUBLIC FILE_SET HEADERS FILES change_stream.h ${PROJECT_SOURCE_DIR}/sql/changes/change.h
                 ${PROJECT_SOURCE_DIR}/sql/collation/collation.h ${PROJECT_SOURCE_DIR}/sql/sqlite/affinity.h)
  sextant_former_header(client common/changes/change.h sql/changes/change.h)
endif()

sextant_test(client_rules_test WHOLE SOURCES errors_test.cc node_book_test.cc retry_test.cc
             DEPS sextant_client)
sextant_test(record_logs_test RPC WHOLE SOURCES raw_volume_test.cc record_logs_test.cc
             DEPS sextant_client sextant_compute_service sextant_embedded sextant_testing)
sextant_test(client_session_test RPC WHOLE
             SOURCES balancer_test.cc directory_test.cc quiet_session_test.cc session_admin_test.cc
                     session_state_test.cc session_test.cc volume_test.cc
             DEPS sextant_client sextant_compute_service sextant_embedded sextant_fault_tools sextant_sql_service
                  sextant_sql_testing sextant_testing)

if(SEXTANT_INSTALL)
  add_subdirectory(python)
endif()

if(NOT SEXTANT_CLIENT_ONLY)
  # sextant_database_list: where the compute nodes of each database are.
  sextant_library(sextant_database_list SOURCES database_list.cc DEPS sextant_base sextant_file sextant_json)
  sextant_test(database_list_test WHOLE SOURCES database_list_test.cc DEPS sextant_database_list)
  add_subdirectory(admin)
  add_subdirectory(extension)
  add_subdirectory(links)
  add_subdirectory(routes)
  add_subdirectory(shards)
endif()
