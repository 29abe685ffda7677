# sextant_generators: the loads of `sextant bench` and `sextant compare`.
sextant_library(sextant_generators RPC
                SOURCES append_load.cc due_commits.cc latency_chart.cc log_bench.cc measure.cc record_bench.cc report.cc sql_bench.cc workload.cc
                        compare/commit_ledger.cc compare/lag_sampler.cc compare/measure_path.cc compare/report.cc compare/traffic_meter.cc
                DEPS sextant_backup sextant_client sextant_cluster sextant_cluster_client sextant_json absl::str_format)
# sextant_quorum_bench: what `sextant bench report` measures and writes.
sextant_library(sextant_quorum_bench RPC SOURCES disk_floor.cc quorum_report.cc quorum_run.cc rate_search.cc
                DEPS absl::cleanup sextant_generators sextant_report)

sextant_test(generators_test RPC WHOLE SOURCES due_commits_test.cc latency_chart_test.cc quorum_test.cc workload_test.cc
             DEPS sextant_quorum_bench)
sextant_command_test(bench_command_test USES load LABELS integration
                     COMMAND env SEXTANT_BIN_DIR=${SEXTANT_TEST_PROGRAMS} /usr/bin/python3
                             ${CMAKE_CURRENT_SOURCE_DIR}/bench_command_test.py)
