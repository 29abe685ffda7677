# sextant_page_volume: the interface alone, for engines.
# sextant_volume_reads: pages from the cache or a segment, over any peer.
sextant_core_library(sextant_page_volume DEPS sextant_base)
sextant_library(sextant_volume_reads
                SOURCES inherited_pages.cc open_read_points.cc page_cache.cc page_cache_shard.cc page_fetcher.cc page_file.cc
                        cache_handover.cc cache_warmer.cc reads_warning.cc segment_choice.cc volume_reads.cc
                DEPS sextant_compute_machines sextant_io sextant_moments sextant_page_volume sextant_rpc sextant_writer
                     absl::flat_hash_map absl::flat_hash_set absl::inlined_vector absl::hash)
sextant_test(pages_test RPC WHOLE
             SOURCES cache_handover_test.cc call_batcher_test.cc grpc_storage_peer_test.cc open_read_points_test.cc
                     page_cache_reader_test.cc page_cache_test.cc page_fetcher_test.cc page_file_test.cc
                     page_link_test.cc segment_choice_test.cc volume_reads_test.cc ../volume/write_lock_test.cc
             DEPS sextant_links sextant_testing sextant_volume_reads sextant_volume)
