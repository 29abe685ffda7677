# The page that shows a cluster, compiled in.
set(SEXTANT_CONSOLE_FILES console.html console.css main.js chart.js cluster.js fleet.js lists.js logs.js overview.js plots.js
    shards.js text.js)
list(TRANSFORM SEXTANT_CONSOLE_FILES PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/../console/page/)
sextant_embed(SEXTANT_CONSOLE_PAGE sextant::frontend::PageFileText ${SEXTANT_CONSOLE_FILES})

# sextant_compute_service: status, metrics, the console, and a node's commits for MySQL's replication protocol.
sextant_library(sextant_compute_service RPC
                SOURCES activity.cc cluster_nodes.cc compute_metrics.cc compute_service.cc health.cc mirror_report.cc
                        node_directory.cc page_metrics.cc reader_report.cc status_changes.cc successor_watch.cc
                        usage_metrics.cc writer_metrics.cc writer_status.cc ../changes/change_source.cc
                        ../changes/position_reporter.cc ../changes/volume_feed.cc ../console/cluster_view.cc
                        ../console/console_handler.cc
                ALONE ${SEXTANT_CONSOLE_PAGE}
                DEPS sextant_cluster_client sextant_compute_machines sextant_frontend sextant_links sextant_program
                     sextant_replication sextant_services prometheus-cpp::core)
sextant_binary(sextant-compute-node RPC SOURCES main.cc announcer.cc attached_volume.cc binlog_peers.cc binlog_replica_follow.cc
                       binlog_replica_promotion.cc binlog_replica_role.cc binlog_source_role.cc compute_flags.cc crash_restart.cc failover_watch.cc first_role.cc mirror_role.cc node.cc node_reload.cc reader_role.cc region_distances.cc role.cc
                       role_parts.cc served_copy.cc shard_routing.cc volume_repair.cc writer_role.cc
               DEPS sextant_allocator sextant_archiver sextant_archives sextant_client sextant_cluster_client
                    sextant_cluster_shards sextant_compute_machines sextant_compute_service sextant_frontend
                    sextant_links sextant_rpc sextant_services sextant_volume)
sextant_test(compute_service_test RPC WHOLE
             SOURCES activity_test.cc blocked_writer_test.cc compute_service_test.cc mirror_report_test.cc
                     node_directory_test.cc reader_report_test.cc ../console/console_handler_test.cc
                     ../region/origin_hold_test.cc ../region/other_regions_test.cc
             DEPS sextant_compute_service sextant_embedded sextant_http_client sextant_links sextant_services
                  sextant_sql_testing sextant_testing)
