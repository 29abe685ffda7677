# sextant_shared_links: the sessions of an edge or a router on a few connections to each compute node.
sextant_library(sextant_shared_links RPC SOURCES session_inboxes.cc shared_link.cc shared_links.cc
                DEPS sextant_client sextant_sql_memory)
sextant_test(shared_links_test RPC WHOLE SOURCES shared_links_test.cc
             DEPS sextant_relay sextant_shared_links sextant_sql_service sextant_sql_testing sextant_testing)
