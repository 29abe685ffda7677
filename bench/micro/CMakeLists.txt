# One Google Benchmark program per folder that it measures; `make bench` runs all of bench-bin.
function(sextant_bench name)
  cmake_parse_arguments(ARG "" "" "SOURCES;DEPS" ${ARGN})
  sextant_binary(${name} SOURCES ${ARG_SOURCES}
                 DEPS ${ARG_DEPS} benchmark::benchmark benchmark::benchmark_main)
  set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bench-bin)
endfunction()

sextant_bench(sextant-bench-changes SOURCES changes_bench.cc DEPS sextant_changes)
sextant_bench(sextant-bench-codec SOURCES codec_bench.cc DEPS sextant_base)
sextant_bench(sextant-bench-page SOURCES page_bench.cc DEPS sextant_base)
sextant_bench(sextant-bench-quorum SOURCES quorum_bench.cc DEPS sextant_base)
sextant_bench(sextant-bench-segment SOURCES segment_bench.cc DEPS sextant_segment)
sextant_bench(sextant-bench-sql SOURCES sql_bench.cc DEPS sextant_sql_testing)
