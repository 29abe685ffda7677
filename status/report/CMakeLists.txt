# sextant_report: the pages of benchmarks and fault tests. They share the console's style and charts.
set(console_files console.css text.js chart.js)
set(own_files report.css report.js bench.js fault.js)
list(TRANSFORM console_files PREPEND ${PROJECT_SOURCE_DIR}/compute-node/console/page/)
list(TRANSFORM own_files PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/page/)
sextant_embed(page_files sextant::report::PageFileText ${console_files} ${own_files})
sextant_library(sextant_report RPC SOURCES cluster_watch.cc marks.cc page.cc ALONE ${page_files}
                DEPS sextant_cluster_client sextant_file sextant_json)
sextant_command_test(report_test LONG USES load LABELS integration
                     COMMAND env SEXTANT_BIN_DIR=${SEXTANT_TEST_PROGRAMS} /usr/bin/python3
                             ${CMAKE_CURRENT_SOURCE_DIR}/report_test.py -v)
