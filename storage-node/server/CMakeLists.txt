# The node without a transport: also inside the in-process cluster (embedded/).
sextant_library(sextant_storage_node
                SOURCES answer_router.cc committer.cc storage_node.cc collect_task.cc
                        damage_book.cc gossip_runner.cc lineage_keeper.cc node_claims.cc node_segments.cc page_copier.cc rewrite_task.cc scrub_task.cc segment_reader.cc
                        page_prefetcher.cc peer_calls.cc rebuild_runner.cc segment_reports.cc upkeep_runner.cc version_writer.cc
                DEPS sextant_journal sextant_segment sextant_store_core sextant_rpc sextant_io
                     spdlog::spdlog)
sextant_library(sextant_storage_service RPC
                SOURCES storage_service.cc append_stream.cc redo_channel.cc gossip_peers.cc
                        node_metrics.cc page_channel.cc
                DEPS sextant_storage_node sextant_io sextant_journal sextant_rpc sextant_proto prometheus-cpp::core)
sextant_binary(sextant-storage-node SOURCES disk_probe.cc main.cc peer_lists.cc
               DEPS sextant_rpc sextant_storage_service sextant_store_rocksdb sextant_allocator sextant_archives)

sextant_test(storage_node_test WHOLE
             SOURCES collect_task_test.cc gossip_runner_test.cc rebuild_runner_test.cc storage_node_test.cc
                     ../scheduler/pace_test.cc
             DEPS sextant_storage_node sextant_store_core sextant_testing)
sextant_test(storage_service_test RPC WHOLE
             SOURCES gossip_peers_test.cc page_channel_test.cc storage_service_test.cc
             DEPS sextant_io sextant_storage_service sextant_testing)
