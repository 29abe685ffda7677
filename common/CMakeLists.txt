# sextant_base: the pure parts that all programs share.
sextant_core_library(sextant_base
                     SOURCES base/byte_size.cc base/check.cc base/crc32c.cc base/histogram.cc base/host_port.cc
                             base/node_address.cc base/printable.cc
                             log/batch.cc log/clock_steps.cc log/record.cc
                             page/delta.cc page/scratch.cc page/time_stamp.cc protocol/mtr_codec.cc quorum/quorum.cc volume/geometry.cc
                             volume/membership.cc volume/new_volume.cc volume/region_claim.cc volume/truncations.cc
                     DEPS absl::status absl::statusor absl::strings absl::time)

if(NOT SEXTANT_CLIENT_ONLY)
  add_subdirectory(args)
  add_subdirectory(failpoint)
  add_subdirectory(json)
  add_subdirectory(recovery)
endif()
add_subdirectory(file)
add_subdirectory(raw)
add_subdirectory(auth)
add_subdirectory(run)
add_subdirectory(channel)
add_subdirectory(rpc)
if(NOT SEXTANT_CLIENT_ONLY)
  add_subdirectory(fleet)
  add_subdirectory(process)
endif()

sextant_test(common_test WHOLE
             SOURCES base/check_test.cc base/coding_test.cc base/crc32c_test.cc base/histogram_test.cc base/host_port_test.cc
                     base/format_test.cc base/node_address_test.cc
                     base/printable_test.cc base/values_test.cc json/json_text_test.cc log/batch_test.cc log/clock_steps_test.cc log/format_test.cc
                     log/record_test.cc page/delta_test.cc protocol/mtr_codec_test.cc quorum/quorum_test.cc
                     volume/region_claim_test.cc volume/truncations_test.cc volume/volume_model_test.cc
                     page/time_stamp_test.cc
             DEPS sextant_base sextant_json sextant_testing)
sextant_test(channel_test WHOLE
             SOURCES channel/connection_test.cc channel/frames_test.cc channel/shared_port_test.cc run/thread_test.cc
                     run/periodic_task_test.cc run/timer_queue_test.cc run/worker_pool_test.cc channel/calls_test.cc
             DEPS sextant_channel sextant_run sextant_testing)
