# compute-node/server: targets

# sextant_sql_service: SqlService over sextant_sql, by gRPC and by the SQL channel, and the same sessions for
# other doors; who a call comes from.
sextant_library(sextant_sql_service RPC
                SOURCES admission.cc database_users.cc door_sessions.cc session_call.cc sql_channel.cc sql_service.cc
                        sql_wire.cc
                DEPS sextant_access sextant_channel sextant_sql sextant_proto sextant_rpc gRPC::grpc++)

# sextant_region_mirror: keeps the log of another region, by whatever way it is reached; VolumeService's messages.
sextant_library(sextant_region_mirror RPC SOURCES other_regions.cc region_copy.cc region_mirror.cc
                region_mirror_terms.cc region_watch.cc volume_wire.cc
                DEPS sextant_sql sextant_writer_volume sextant_proto sextant_wire sextant_rpc gRPC::grpc++)

# sextant-compute-node: the other services over the writer's volume, and the process around them.
sextant_library(sextant_compute_service RPC
                SOURCES activity.cc append_mtr_stream.cc binlog_service.cc compute_metrics.cc compute_service.cc
                        hold_stream.cc page_metrics.cc read_holds.cc reader_report.cc redo_service.cc scan_stream.cc
                        mirror_report.cc status_changes.cc tail_stream.cc
                        volume_service.cc writer_metrics.cc writer_status.cc
                DEPS sextant_sql_service sextant_binlog_node sextant_writer_volume sextant_reader_volume sextant_rpc sextant_wire sextant_proto sextant_sql sextant_region_mirror
                     prometheus-cpp::core)
sextant_binary(sextant-compute-node RPC SOURCES main.cc cluster_look.cc binlog_peers.cc binlog_replica_follow.cc
                       binlog_replica_promotion.cc binlog_replica_role.cc binlog_source_role.cc compute_flags.cc crash_restart.cc failover_watch.cc mirror_role.cc node.cc reader_role.cc region_distances.cc role.cc
                       role_parts.cc served_copy.cc volume_repair.cc writer_role.cc
               DEPS sextant_archiver sextant_client sextant_cluster_client sextant_compute_service sextant_doors sextant_failover sextant_redo_source sextant_region_mirror sextant_sql_service sextant_net
                    sextant_allocator)
sextant_test_program(sextant-compute-node)
sextant_test(compute_service_test RPC WHOLE
             SOURCES activity_test.cc compute_service_test.cc database_users_test.cc other_regions_test.cc
                     reader_report_test.cc redo_service_test.cc sql_channel_test.cc sql_service_test.cc
                     mirror_report_test.cc volume_service_test.cc
             DEPS sextant_compute_service sextant_embedded sextant_redo_source sextant_region_mirror
                  sextant_sql_service sextant_sql_testing sextant_testing)
