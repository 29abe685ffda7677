# sextant_cluster: a local cluster's processes.
sextant_library(sextant_cluster
                SOURCES addresses.cc cluster_state.cc databases.cc latencies.cc end_on_signal.cc folder_lock.cc home.cc launch_command.cc
                        local_cluster.cc local_edge.cc programs.cc regions.cc security.cc zone_latencies.cc
                DEPS sextant_access sextant_base sextant_database_list sextant_file sextant_json sextant_process sextant_run absl::time)
# sextant_relay: a network that can be cut or slowed.
sextant_library(sextant_relay SOURCES relay.cc DEPS sextant_base sextant_run absl::status absl::statusor absl::strings absl::time)
# sextant_region_links: distances between regions of one machine.
sextant_library(sextant_region_links SOURCES region_links.cc DEPS sextant_cluster sextant_relay)
sextant_test(cluster_parts_test WHOLE SOURCES addresses_test.cc local_cluster_test.cc relay_test.cc
             zone_latencies_test.cc
             DEPS sextant_cluster sextant_relay sextant_testing)
