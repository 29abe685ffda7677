# One executable per target. In the preset `fuzz` libFuzzer drives it; everywhere else runner.cc
# does, over the corpus and pseudo-random mutations of it, as a CTest case.
sextant_library(sextant_fuzz_support SOURCES reseal.cc DEPS sextant_base)

if(NOT SEXTANT_SANITIZER STREQUAL "fuzz")
  sextant_library(sextant_fuzz_runner SOURCES runner.cc) # has their main()
endif()

add_custom_target(fuzz)

function(sextant_fuzz_target name)
  cmake_parse_arguments(ARG "" "MUTATIONS" "SOURCES;DEPS" ${ARGN})
  if(SEXTANT_SANITIZER STREQUAL "fuzz")
    add_executable(fuzz_${name} EXCLUDE_FROM_ALL ${ARG_SOURCES})
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  else()
    add_executable(fuzz_${name} ${ARG_SOURCES})
    target_link_libraries(fuzz_${name} PRIVATE sextant_fuzz_runner)
    sextant_command_test(fuzz_${name} LABELS fuzz
                         COMMAND fuzz_${name} --mutations ${ARG_MUTATIONS} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  endif()
  target_link_libraries(fuzz_${name} PRIVATE sextant_options sextant_fuzz_support ${ARG_DEPS})
  sextant_reads_headers(fuzz_${name} shell)
  set_target_properties(fuzz_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test-bin)
  add_dependencies(fuzz fuzz_${name})
endfunction()

sextant_fuzz_target(append_frames MUTATIONS 20000 SOURCES append_frames_target.cc DEPS sextant_base)
sextant_fuzz_target(record MUTATIONS 20000 SOURCES record_target.cc DEPS sextant_base)
sextant_fuzz_target(batch MUTATIONS 20000 SOURCES batch_target.cc DEPS sextant_base)
sextant_fuzz_target(page_delta MUTATIONS 20000 SOURCES page_delta_target.cc DEPS sextant_base)
sextant_fuzz_target(call_frames MUTATIONS 20000 SOURCES call_frames_target.cc DEPS sextant_base)
sextant_fuzz_target(redo_frames MUTATIONS 20000 SOURCES redo_frames_target.cc DEPS sextant_base)
sextant_fuzz_target(store_codec MUTATIONS 20000 SOURCES store_codec_target.cc DEPS sextant_store_core)
sextant_fuzz_target(storage_wire MUTATIONS 20000 SOURCES storage_wire_target.cc DEPS sextant_rpc)
sextant_fuzz_target(binlog MUTATIONS 20000 SOURCES binlog_target.cc DEPS sextant_binlog)
sextant_fuzz_target(changes MUTATIONS 2000 SOURCES changes_target.cc DEPS sextant_changes)
sextant_fuzz_target(mysql MUTATIONS 20000 SOURCES mysql_target.cc DEPS sextant_protocols)
sextant_fuzz_target(dialect MUTATIONS 20000 SOURCES dialect_target.cc DEPS sextant_dialect sextant_sqlite_additions)
sextant_fuzz_target(planetscale MUTATIONS 20000 SOURCES planetscale_target.cc DEPS sextant_protocols)
sextant_fuzz_target(sql_text MUTATIONS 5000 SOURCES sql_text_target.cc DEPS sextant_sql_text SQLite3::SQLite3)
sextant_fuzz_target(hrana MUTATIONS 10000 SOURCES hrana_target.cc DEPS sextant_protocols)
sextant_fuzz_target(segment MUTATIONS 20000
                    SOURCES segment_target.cc segment_driver.cc segment_model.cc
                    DEPS sextant_segment)
