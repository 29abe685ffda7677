# sextant_report: the pages of benchmarks and fault tests. They share the console's style and charts.
set(console_files console.css text.js chart.js)
set(own_files report.css report.js bench.js fault.js)
list(TRANSFORM console_files PREPEND ${PROJECT_SOURCE_DIR}/compute-node/console/page/)
list(TRANSFORM own_files PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/page/)
sextant_embed(page_files sextant::report::PageFileText ${console_files} ${own_files})
sextant_library(sextant_report RPC SOURCES cluster_watch.cc marks.cc page.cc ALONE ${page_files}
                DEPS sextant_cluster_client sextant_file sextant_json)
if(SEXTANT_BUILD_TESTS)
  add_test(NAME report_test COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/report_test.py -v)
  set_tests_properties(report_test PROPERTIES TIMEOUT 900 LABELS integration ENVIRONMENT SEXTANT_BIN_DIR=${SEXTANT_TEST_PROGRAMS})
endif()
