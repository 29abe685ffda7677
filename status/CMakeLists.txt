# sextant_status: the status of a cluster as text for people.
sextant_library(sextant_status RPC
                SOURCES draw.cc draw_logs.cc draw_storage.cc groups.cc local_nodes.cc progress_meter.cc table.cc
                DEPS sextant_client sextant_cluster sextant_cluster_client sextant_json absl::str_format)
sextant_test(status_test RPC WHOLE
             SOURCES draw_logs_test.cc draw_test.cc follower_status_test.cc spread_volume_test.cc DEPS sextant_status)

add_subdirectory(report)
