# sextant_cluster: a local cluster's processes. sextant_cluster_client: what its nodes are asked over gRPC, and their
# answers in one picture.
sextant_library(sextant_cluster
                SOURCES addresses.cc cluster_state.cc distances.cc end_on_signal.cc folder_lock.cc home.cc launch_command.cc
                        local_cluster.cc process.cc programs.cc regions.cc security.cc
                DEPS sextant_access sextant_base sextant_json sextant_run absl::time)
sextant_library(sextant_cluster_client RPC
                SOURCES change_outcome.cc compute_client.cc feature_use.cc picture.cc picture_json.cc region_json.cc
                        region_promotion.cc region_readiness.cc region_views.cc status_client.cc wholeness.cc
                DEPS sextant_cluster sextant_rpc sextant_proto sextant_json)
# sextant_region_links: distances between regions of one machine.
sextant_library(sextant_region_links SOURCES region_links.cc DEPS sextant_cluster sextant_fault_tools)
sextant_test(cluster_parts_test WHOLE SOURCES addresses_test.cc local_cluster_test.cc process_test.cc
             DEPS sextant_cluster)
sextant_test(feature_use_test RPC WHOLE SOURCES feature_use_test.cc DEPS sextant_cluster_client)
