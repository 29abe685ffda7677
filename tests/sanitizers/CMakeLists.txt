# run.sh builds this program.
add_executable(planted_bugs EXCLUDE_FROM_ALL planted_bugs.cc)
target_link_libraries(planted_bugs PRIVATE sextant_options Threads::Threads)
set_target_properties(planted_bugs PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)

if(SEXTANT_SANITIZER STREQUAL "thread")
  add_library(sextant_grpc_order OBJECT grpc_order.cc)
  target_link_libraries(sextant_grpc_order PRIVATE gRPC::grpc absl::synchronization)
  target_link_libraries(sextant_options INTERFACE $<TARGET_OBJECTS:sextant_grpc_order>)
endif()
