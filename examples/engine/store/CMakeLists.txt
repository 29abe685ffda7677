# sextant_example_store: an engine on the log service; fault runs use it as a client, too.
sextant_library(sextant_example_store SOURCES store.cc DEPS sextant_client sextant_base sextant_io)
sextant_test(example_store_test RPC WHOLE SOURCES store_test.cc
             DEPS sextant_example_store sextant_compute_service sextant_embedded sextant_testing)
