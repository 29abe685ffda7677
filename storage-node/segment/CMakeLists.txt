# storage-node/segment: targets
sextant_core_library(sextant_segment
                     SOURCES catch_up_meter.cc collect_round.cc dropped_segments.cc epoch_fence.cc gossip.cc lineage.cc log_extent.cc page_fold.cc
                             log_ledger.cc page_index.cc page_repair.cc pending_writes.cc read_back.cc rebuild.cc scrub.cc
                             segment.cc segment_damage.cc segment_log.cc segment_log_start.cc
                             segment_reads.cc sources.cc stored_bytes.cc term_fence.cc volume_view.cc
                     DEPS sextant_base sextant_store_core absl::btree absl::flat_hash_map)
sextant_test(sextant_segment_test WHOLE
             SOURCES catch_up_test.cc dropped_segments_test.cc gossip_test.cc log_ledger_test.cc parts_test.cc rebuild_test.cc segment_damage_test.cc
                     segment_doubt_test.cc segment_fence_test.cc segment_log_start_test.cc segment_model_test.cc
                     segment_restart_test.cc segment_test.cc term_fence_test.cc volume_view_test.cc
             DEPS sextant_segment sextant_testing)
