# sextant_cluster_shards: transactions and cuts on the writers of a sharded database.
sextant_library(sextant_cluster_shards RPC SOURCES cluster_shards.cc cluster_shards_send.cc listed_directory.cc shard_directory.cc
                        reader_shards.cc shard_link.cc spool.cc
                DEPS sextant_client sextant_release_0_3_0 sextant_shard_map sextant_shard_steps sextant_shared_links sextant_sql_wire
                     sextant_temp_file)
sextant_test(cluster_shards_test RPC WHOLE SOURCES cluster_shards_test.cc shard_link_test.cc
             DEPS sextant_cluster_shards sextant_sql_testing sextant_testing)
