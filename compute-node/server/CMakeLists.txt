# sextant_compute_service: status and metrics. sextant-compute-node: the process and its roles.
sextant_library(sextant_compute_service RPC
                SOURCES activity.cc cluster_nodes.cc compute_metrics.cc compute_service.cc health.cc mirror_report.cc
                        node_directory.cc page_metrics.cc
                        reader_report.cc status_changes.cc successor_watch.cc usage_metrics.cc writer_metrics.cc writer_status.cc
                DEPS sextant_failover sextant_fleet_file sextant_log_services sextant_region_mirror prometheus-cpp::core)
sextant_binary(sextant-compute-node RPC SOURCES main.cc announcer.cc attached_volume.cc binlog_peers.cc binlog_replica_follow.cc
                       binlog_replica_promotion.cc binlog_replica_role.cc binlog_source_role.cc compute_flags.cc crash_restart.cc failover_watch.cc first_role.cc mirror_role.cc node.cc node_reload.cc reader_role.cc region_distances.cc role.cc
                       role_parts.cc served_copy.cc shard_routing.cc volume_repair.cc writer_role.cc
               DEPS sextant_archiver sextant_branch_copier sextant_grpc_parent sextant_change_source sextant_client sextant_cluster_shards sextant_database_list sextant_cluster_view sextant_compute_service sextant_frontend sextant_failover sextant_redo_source sextant_region_mirror sextant_sql_service sextant_net
                    sextant_file_watch sextant_allocator sextant_archives)
sextant_test(compute_service_test RPC WHOLE
             SOURCES activity_test.cc blocked_writer_test.cc compute_service_test.cc mirror_report_test.cc node_directory_test.cc reader_report_test.cc
             DEPS sextant_compute_service sextant_embedded sextant_redo_source sextant_sql_testing sextant_testing)
