# sextant_embedded: six storage nodes and a writer in one process.
sextant_library(sextant_embedded SOURCES embedded_cluster.cc local_node.cc local_redo_source.cc local_storage_peer.cc
                DEPS sextant_storage_node sextant_store_rocksdb sextant_testing sextant_volume)
sextant_test(embedded_test
             SOURCES embedded_cluster_test.cc growth_test.cc long_read_test.cc reader_digest_test.cc reader_test.cc region_test.cc
                     replace_segment_test.cc sql_on_volume_test.cc time_travel_test.cc upkeep_test.cc
             DEPS sextant_embedded sextant_sql_testing sextant_testing)
