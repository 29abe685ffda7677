# sextant_connect: what a client needs of this folder; nothing of a server.
sextant_library(sextant_connect RPC SOURCES channel.cc revoked_callers.cc tls_context.cc status.cc steady_waits.cc tls.cc
                DEPS sextant_base sextant_channel sextant_run gRPC::grpc++ OpenSSL::SSL OpenSSL::Crypto)
# sextant_node_status: requests the status of nodes, reads it, and finds a node by it.
sextant_library(sextant_node_status RPC SOURCES node_connection.cc status_poller.cc status_wire.cc
                DEPS sextant_connect sextant_proto)
if(SEXTANT_CLIENT_ONLY)
  return()
endif()

if(SEXTANT_PRECOMPILED_HEADERS)
  add_library(sextant_formatting STATIC precompiled_logging.cc)
  target_link_libraries(sextant_formatting PRIVATE sextant_options fmt::fmt)
  set_property(TARGET spdlog::spdlog APPEND PROPERTY INTERFACE_LINK_LIBRARIES sextant_formatting)
endif()

# sextant_wire: the product's values in Protobuf's messages, and back.
sextant_library(sextant_wire RPC SOURCES redo_wire.cc storage_wire.cc storage_wire_lists.cc storage_wire_reads.cc DEPS sextant_base sextant_proto)
# sextant_cannot_listen: why a server did not get its port, for those without gRPC too.
sextant_library(sextant_cannot_listen SOURCES cannot_listen.cc DEPS sextant_base)
sextant_library(sextant_rpc RPC
  SOURCES checked_tls.cc config_file.cc flags.cc grpc_probe.cc log_queue.cc logging.cc metric_values.cc metrics_server.cc
          own_threads.cc server.cc server_watchdog.cc
  DEPS sextant_access sextant_args sextant_cannot_listen sextant_connect sextant_node_status sextant_base sextant_proto sextant_channel sextant_failpoint sextant_file sextant_wire gRPC::grpc++_reflection prometheus-cpp::core
       sextant_stuck_detector absl::symbolize absl::synchronization OpenSSL::SSL sextant_systemd spdlog::spdlog yaml-cpp sextant_json)
target_link_libraries(sextant_rpc PRIVATE sextant_http_client ${SEXTANT_GRPC_LOG})
target_compile_definitions(sextant_rpc PRIVATE SEXTANT_VERSION="${PROJECT_VERSION}")

sextant_test(rpc_test RPC WHOLE
             SOURCES config_file_test.cc flags_test.cc logging_test.cc redo_wire_test.cc server_test.cc status_test.cc storage_wire_test.cc
             DEPS sextant_http_client sextant_wire sextant_rpc sextant_testing)
sextant_test(rpc_channel_test RPC WHOLE SOURCES channel_test.cc status_poller_test.cc DEPS sextant_rpc sextant_testing)
sextant_test(rpc_watchdog_test RPC WHOLE SOURCES server_watchdog_test.cc DEPS sextant_rpc sextant_testing)
sextant_test(rpc_tls_test RPC WHOLE SOURCES checked_tls_test.cc tls_context_test.cc tls_test.cc DEPS sextant_rpc sextant_access sextant_testing)
