sextant_binary(sextant-bench-relay SOURCES main.cc DEPS sextant_cluster)
set_target_properties(sextant-bench-relay PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bench-bin)
