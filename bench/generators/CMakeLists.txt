# sextant_generators: the loads of `sextant bench` and `sextant compare`, and what `sextant bench report` measures.
sextant_library(sextant_generators RPC
                SOURCES append_load.cc disk_floor.cc due_commits.cc latency_chart.cc log_bench.cc measure.cc
                        quorum_report.cc quorum_run.cc rate_search.cc record_bench.cc report.cc sql_bench.cc workload.cc
                        compare/commit_ledger.cc compare/lag_sampler.cc compare/measure_path.cc compare/report.cc
                        compare/traffic_meter.cc
                DEPS sextant_backup sextant_client sextant_cluster sextant_cluster_client sextant_program sextant_status
                     absl::str_format absl::cleanup)

sextant_test(generators_test RPC WHOLE SOURCES due_commits_test.cc latency_chart_test.cc quorum_test.cc workload_test.cc
             DEPS sextant_generators)
sextant_command_test(bench_command_test USES load LABELS integration
                     COMMAND env SEXTANT_BIN_DIR=${SEXTANT_TEST_PROGRAMS} /usr/bin/python3
                             ${CMAKE_CURRENT_SOURCE_DIR}/bench_command_test.py)
