# sextant_shard_merger: one sequence of commits out of the logs of all shards.
sextant_core_library(sextant_shard_merger SOURCES merger.cc part.cc position_finder.cc
                     DEPS sextant_shard_map absl::str_format absl::time)
# sextant_shard_parts: what a shard's log says about commits across shards.
sextant_library(sextant_shard_parts SOURCES part_reader.cc DEPS sextant_changes sextant_page_one sextant_shard_merger)
sextant_test(shard_changes_test WHOLE SOURCES merger_test.cc part_reader_test.cc DEPS sextant_shard_parts)
