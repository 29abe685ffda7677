# sextant_cluster_client: the calls that inspect and steer a cluster. It is not installed.
sextant_library(sextant_cluster_client RPC
                SOURCES branches.cc change_outcome.cc clock_skew.cc cluster_json.cc cluster_status.cc compute_client.cc discovery.cc feature_use.cc named_consumers.cc
                        region_json.cc region_promotion.cc region_readiness.cc region_views.cc resolve.cc status_client.cc member_health.cc
                        cluster_poll.cc database_state.cc volume_deletion.cc record_log_status.cc whole_archive.cc writer_poller.cc
                DEPS sextant_rpc sextant_proto sextant_json)
sextant_test(feature_use_test RPC WHOLE SOURCES feature_use_test.cc whole_archive_test.cc writer_poller_test.cc
             DEPS sextant_cluster_client)
