# sextant_base: the pure parts that all programs share.
sextant_core_library(sextant_base
                     SOURCES auth/login_limits.cc auth/role.cc base/byte_size.cc base/check.cc base/crc32c.cc
                             base/histogram.cc base/host_port.cc base/node_address.cc base/printable.cc
                             channel/append_frames.cc channel/calls.cc channel/frames.cc log/batch.cc log/clock_steps.cc
                             log/record.cc page/delta.cc page/scratch.cc page/time_stamp.cc protocol/mtr_codec.cc
                             quorum/quorum.cc raw/layout.cc raw/limits.cc run/stuck_detector.cc volume/geometry.cc
                             volume/membership.cc volume/new_volume.cc volume/region_claim.cc volume/truncations.cc
                             base/older_libstdcxx.cc
                     DEPS absl::status absl::statusor absl::strings absl::time absl::str_format)
# sextant_io: files, threads, credentials and channels. The client library has them too.
sextant_library(sextant_io
                SOURCES auth/authorization.cc auth/certificate.cc auth/secret.cc auth/user_registry.cc
                        channel/call_sender.cc channel/connection.cc channel/loop.cc channel/peer_account.cc
                        channel/peer_certificate.cc
                        channel/shared_port.cc channel/sockets.cc channel/tls_end.cc channel/wire.cc file/atomic_file.cc
                        file/directory_origin.cc file/file.cc file/scratch.cc file/stamped_file.cc run/idle.cc
                        run/periodic_task.cc run/process_limits.cc run/thread.cc run/timer_queue.cc run/watchdog.cc
                        run/worker_pool.cc
                DEPS sextant_base absl::strings absl::time Threads::Threads absl::statusor OpenSSL::Crypto OpenSSL::SSL)
add_subdirectory(rpc)
if(SEXTANT_CLIENT_ONLY)
  return()
endif()

# sextant_program: what only the programs need, and without gRPC: flags, failpoints, JSON, child processes, fleet files.
sextant_library(sextant_program
                SOURCES args/command.cc failpoint/failpoint.cc fleet/fleet_file.cc fleet/memory_shares.cc
                        fleet/placement_file.cc json/json_text.cc process/process.cc process/system_command.cc
                        rpc/cannot_listen.cc
                DEPS sextant_base sextant_io absl::statusor absl::status absl::strings spdlog::spdlog Threads::Threads
                     nlohmann_json::nlohmann_json absl::time)
target_include_directories(sextant_program PRIVATE ${CLI11_INCLUDE_DIR})
add_subdirectory(recovery)

sextant_test(common_test WHOLE
             SOURCES auth/access_test.cc base/check_test.cc base/coding_test.cc base/crc32c_test.cc base/format_test.cc
                     base/histogram_test.cc base/host_port_test.cc base/node_address_test.cc base/printable_test.cc
                     base/values_test.cc channel/append_frames_test.cc failpoint/failpoint_test.cc
                     file/atomic_file_test.cc file/file_test.cc file/stamped_file_test.cc fleet/file_watch_test.cc
                     fleet/fleet_file_test.cc fleet/memory_shares_test.cc fleet/placement_file_test.cc
                     json/json_text_test.cc log/batch_test.cc log/clock_steps_test.cc log/format_test.cc
                     log/record_test.cc page/delta_test.cc page/time_stamp_test.cc process/lazy_library_test.cc
                     process/process_test.cc protocol/mtr_codec_test.cc quorum/quorum_test.cc raw/layout_test.cc
                     run/stuck_detector_test.cc volume/region_claim_test.cc volume/truncations_test.cc
                     volume/volume_model_test.cc
             DEPS sextant_base sextant_io sextant_program sextant_rpc sextant_testing)
sextant_test(channel_test WHOLE
             SOURCES channel/connection_test.cc channel/frames_test.cc channel/shared_port_test.cc run/thread_test.cc
                     run/periodic_task_test.cc run/timer_queue_test.cc run/worker_pool_test.cc channel/calls_test.cc
                     channel/peer_account_test.cc
             DEPS sextant_io sextant_testing absl::synchronization)
sextant_test(process_limits_test WHOLE SOURCES run/process_limits_test.cc DEPS sextant_io sextant_testing)
