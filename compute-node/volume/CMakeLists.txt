# sextant_write_lock: who may append next. sextant_writer_volume, sextant_reader_volume: the volume as a
# writer and as a reader has it, over any transport. sextant_redo_source: the redo stream over gRPC.
sextant_library(sextant_write_lock SOURCES write_lock.cc
                DEPS sextant_run absl::status absl::statusor absl::time)
sextant_library(sextant_written_reads SOURCES written_reads.cc DEPS sextant_recovery sextant_volume_reads)
sextant_library(sextant_writer_volume
                SOURCES batch_append.cc commit_history.cc commit_waits.cc edit_plans.cc log_tail.cc membership_changes.cc
                        mtr_appender.cc mtr_encoder.cc read_holds.cc reader_feed.cc storage_calls.cc
                        storage_streams.cc volume_growth.cc writer_appends.cc writer_reads.cc writer_state.cc
                        writer_volume.cc
                DEPS sextant_writer sextant_redo sextant_volume_reads sextant_write_lock sextant_failpoint
                     sextant_moments sextant_records sextant_written_reads absl::flat_hash_map absl::inlined_vector)
sextant_library(sextant_reader_volume SOURCES reader_volume.cc reader_volume_pages.cc
                DEPS sextant_redo sextant_volume_reads sextant_written_reads)
sextant_library(sextant_redo_source RPC SOURCES grpc_redo_source.cc
                DEPS sextant_node_status sextant_reader_volume sextant_wire sextant_proto)
sextant_test(write_lock_test WHOLE SOURCES write_lock_test.cc DEPS sextant_write_lock)
