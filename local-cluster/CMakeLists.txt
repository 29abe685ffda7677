# sextant_cluster: a local cluster's processes, and a network between them that can be cut or slowed.
sextant_library(sextant_cluster
                SOURCES accounts.cc addresses.cc cluster_state.cc databases.cc end_on_signal.cc folder_lock.cc home.cc
                        latencies.cc launch_command.cc local_cluster.cc local_edge.cc programs.cc region_links.cc
                        regions.cc relay.cc security.cc zone_latencies.cc
                DEPS sextant_base sextant_cluster_client sextant_io sextant_program absl::time absl::status
                     absl::statusor absl::strings)
sextant_test(cluster_parts_test WHOLE SOURCES addresses_test.cc local_cluster_test.cc relay_test.cc
             zone_latencies_test.cc
             DEPS sextant_cluster sextant_testing)
