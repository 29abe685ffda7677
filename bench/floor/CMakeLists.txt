sextant_binary(sextant-bench-floor RPC
  SOURCES main.cc replica_processes.cc tcp_floor.cc synced_file.cc
  DEPS sextant_base sextant_rpc benchmark::benchmark)
set_target_properties(sextant-bench-floor PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bench-bin)
