# sextant_compute_machines: the pure rules of the redo stream, of failovers, of record logs, and of how far the log is
# kept for consumers.
sextant_core_library(sextant_compute_machines
                     SOURCES consumers/consumer_positions.cc failover/failover.cc failover/step_down.cc
                             failover/storage_view.cc records/catalog.cc records/history.cc records/log_space.cc
                             records/producers.cc records/reclaim.cc records/record_index.cc records/record_log.cc
                             records/retention.cc records/time_index.cc redo/commit_times.cc redo/followers.cc
                             redo/redo_reader.cc redo/writer_choice.cc
                     DEPS sextant_base absl::flat_hash_map absl::status absl::statusor absl::strings absl::time
                          absl::btree)
sextant_test(compute_machines_test WHOLE
             SOURCES consumers/consumer_positions_test.cc failover/failover_test.cc failover/step_down_test.cc
                     redo/commit_times_test.cc redo/followers_test.cc redo/redo_reader_test.cc redo/small_parts_test.cc
                     transactions/lock_table_test.cc transactions/rewrite_test.cc transactions/rules_test.cc
             DEPS sextant_compute_machines sextant_transactions)
sextant_test(records_test WHOLE OPTIMISED
             SOURCES records/append_test.cc records/retention_test.cc records/space_test.cc records/terms_test.cc
             DEPS sextant_compute_machines sextant_testing)

# sextant_links: the calls to other nodes: to storage, to the writer, to a branch's parent and to other regions.
sextant_library(sextant_links RPC
                SOURCES branch/grpc_parent.cc pages/append_stream.cc pages/grpc_storage_peer.cc pages/page_link.cc
                        pages/redo_link.cc pages/stream_keeper.cc region/origin_hold.cc region/other_regions.cc
                        region/region_copy.cc region/region_mirror.cc region/region_mirror_terms.cc
                        region/region_watch.cc service/volume_wire.cc volume/grpc_redo_source.cc
                DEPS sextant_cluster_client sextant_connect sextant_io sextant_proto sextant_rpc sextant_sql
                     sextant_volume absl::btree absl::inlined_vector gRPC::grpc++)

add_subdirectory(writer)
add_subdirectory(pages)
add_subdirectory(volume)
add_subdirectory(transactions)
add_subdirectory(sql)
add_subdirectory(archiver)
add_subdirectory(service)
add_subdirectory(server)
