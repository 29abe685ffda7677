# sextant_volume: the volume as a writer and as a reader has it, over any transport, and the copy of a branch's parent.
sextant_library(sextant_volume
                SOURCES batch_append.cc commit_history.cc commit_waits.cc edit_plans.cc log_tail.cc
                        membership_changes.cc mtr_appender.cc mtr_encoder.cc read_holds.cc reader_feed.cc
                        reader_volume.cc reader_volume_pages.cc storage_calls.cc storage_streams.cc volume_growth.cc
                        write_lock.cc writer_appends.cc writer_reads.cc writer_state.cc writer_volume.cc
                        written_reads.cc ../branch/branch_copier.cc
                DEPS sextant_base sextant_compute_machines sextant_io sextant_moments sextant_program sextant_recovery
                     sextant_sqlite_pages sextant_volume_reads sextant_writer absl::flat_hash_map absl::inlined_vector
                     absl::status absl::statusor absl::time)
