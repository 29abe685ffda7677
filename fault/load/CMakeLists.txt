
sextant_library(sextant_fault_load RPC
  SOURCES library_stream.cc load.cc load_client.cc record.cc sql_caller.cc statements.cc store_client.cc
  DEPS sextant_fault_core sextant_client sextant_cluster_client sextant_run sextant_base absl::time)
# Its clients for the other protocols and for the log service; the simulator has none.
sextant_library(sextant_fault_protocols RPC SOURCES engine.cc http_stream.cc mysql_stream.cc
  DEPS sextant_fault_load sextant_client sextant_example_store sextant_protocols sextant_mariadb sextant_http_client
       sextant_json)
sextant_test(fault_protocols_test RPC WHOLE SOURCES protocols_test.cc
             DEPS sextant_fault_protocols sextant_frontend sextant_sql_service sextant_sql_testing
                  sextant_testing)
