# sextant_connect: what a client needs of this folder: connections, and the status of nodes.
sextant_library(sextant_connect RPC
                SOURCES channel.cc node_connection.cc revoked_callers.cc status.cc status_poller.cc status_wire.cc
                        steady_waits.cc tls.cc tls_context.cc
                DEPS sextant_base sextant_io sextant_proto gRPC::grpc++ OpenSSL::SSL OpenSSL::Crypto)
if(SEXTANT_CLIENT_ONLY)
  return()
endif()

if(SEXTANT_PRECOMPILED_HEADERS)
  add_library(sextant_formatting STATIC precompiled_logging.cc)
  target_link_libraries(sextant_formatting PRIVATE sextant_options fmt::fmt)
  set_property(TARGET spdlog::spdlog APPEND PROPERTY INTERFACE_LINK_LIBRARIES sextant_formatting)
endif()

# sextant_rpc: what a server needs, and the product's values in Protobuf's messages.
sextant_library(sextant_rpc RPC
                SOURCES checked_tls.cc config_file.cc flags.cc grpc_probe.cc log_queue.cc logging.cc metric_values.cc
                        metrics_server.cc own_threads.cc redo_wire.cc server.cc server_watchdog.cc storage_wire.cc
                        storage_wire_lists.cc storage_wire_reads.cc ../fleet/config_lists.cc ../fleet/file_watch.cc
                        ../fleet/memory_watch.cc
                DEPS sextant_base sextant_connect sextant_io sextant_program sextant_proto sextant_systemd
                     gRPC::grpc++_reflection prometheus-cpp::core absl::symbolize absl::synchronization OpenSSL::SSL
                     spdlog::spdlog yaml-cpp)
target_link_libraries(sextant_rpc PRIVATE sextant_http_client ${SEXTANT_GRPC_LOG})
target_compile_definitions(sextant_rpc PRIVATE SEXTANT_VERSION="${PROJECT_VERSION}")

sextant_test(rpc_test RPC WHOLE
             SOURCES checked_tls_test.cc config_file_test.cc flags_test.cc logging_test.cc redo_wire_test.cc
                     release_wire_test.cc server_test.cc status_test.cc storage_wire_test.cc tls_context_test.cc tls_test.cc
             DEPS sextant_http_client sextant_io sextant_rpc sextant_testing)
sextant_test(rpc_channel_test RPC WHOLE SOURCES channel_test.cc status_poller_test.cc DEPS sextant_rpc sextant_testing)
sextant_test(rpc_watchdog_test RPC WHOLE SOURCES server_watchdog_test.cc DEPS sextant_rpc sextant_testing)
