# sextant_sql_service: SqlService over sextant_sql, by gRPC and by the SQL channel, and the same sessions for
# the other protocols; who a call comes from.
sextant_library(sextant_sql_service RPC
                SOURCES admission.cc database_users.cc node_sessions.cc session_call.cc frame_session.cc shared_sessions.cc sql_channel.cc sql_service.cc
                DEPS sextant_access sextant_channel sextant_release_0_3_0 sextant_router_backend sextant_sessions sextant_sql sextant_sql_wire sextant_proto sextant_rpc gRPC::grpc++)

# sextant_volume_wire: the messages of VolumeService.
sextant_library(sextant_volume_wire RPC SOURCES volume_wire.cc DEPS sextant_writer_volume sextant_wire sextant_rpc)

# sextant_log_services: the volume, redo and binlog services.
sextant_library(sextant_log_services RPC
                SOURCES append_channel.cc append_mtr_stream.cc append_pipeline.cc binlog_service.cc branch_stream.cc hold_stream.cc redo_service.cc
                        client_read_points.cc consumer_keeper.cc scan_stream.cc tail_stream.cc volume_service.cc written_stream.cc
                        engine_pages.cc log_service.cc log_upkeep.cc log_view.cc log_watch.cc record_stream.cc
                DEPS sextant_consumer_positions sextant_sql_service sextant_volume_wire sextant_binlog_node sextant_writer_volume
                     sextant_append_frames sextant_reader_volume sextant_rpc sextant_wire)
sextant_test(appends_test RPC WHOLE SOURCES append_channel_test.cc mtr_appender_test.cc
             DEPS sextant_client sextant_log_services sextant_embedded sextant_testing)
sextant_test(services_test RPC WHOLE
             SOURCES database_users_test.cc redo_service_test.cc sql_channel_test.cc sql_service_test.cc
                     volume_service_test.cc
             DEPS sextant_compute_service sextant_embedded sextant_redo_source sextant_sql_testing sextant_testing)
