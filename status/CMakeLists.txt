# The pages of benchmarks and fault tests share the console's style and charts.
set(console_files console.css text.js chart.js)
set(own_files report.css report.js bench.js fault.js)
list(TRANSFORM console_files PREPEND ${PROJECT_SOURCE_DIR}/compute-node/console/page/)
list(TRANSFORM own_files PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/report/page/)
sextant_embed(page_files sextant::report::PageFileText ${console_files} ${own_files})

# sextant_status: the status of a cluster as text for people, and the pages of benchmarks and fault tests.
sextant_library(sextant_status RPC
                SOURCES draw.cc draw_logs.cc draw_storage.cc groups.cc local_nodes.cc progress_meter.cc table.cc
                        report/cluster_watch.cc report/marks.cc report/page.cc
                ALONE ${page_files}
                DEPS sextant_client sextant_cluster sextant_cluster_client sextant_io sextant_program absl::str_format)
sextant_test(status_test RPC WHOLE
             SOURCES draw_logs_test.cc draw_test.cc follower_status_test.cc spread_volume_test.cc DEPS sextant_status)
sextant_command_test(report_test LONG USES load LABELS integration
                     COMMAND env SEXTANT_BIN_DIR=${SEXTANT_TEST_PROGRAMS} /usr/bin/python3
                             ${CMAKE_CURRENT_SOURCE_DIR}/report/report_test.py -v)
