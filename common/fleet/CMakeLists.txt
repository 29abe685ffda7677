# sextant_fleet_file: where the nodes of a cluster are, as an agent tells its servers.
sextant_library(sextant_fleet_file SOURCES fleet_file.cc memory_shares.cc placement_file.cc DEPS sextant_base sextant_file sextant_json)
# sextant_file_watch: how servers reload that file, and the lists of nodes in their configuration.
sextant_library(sextant_file_watch SOURCES config_lists.cc file_watch.cc memory_watch.cc DEPS sextant_fleet_file sextant_rpc sextant_run)
sextant_test(fleet_file_test WHOLE SOURCES file_watch_test.cc fleet_file_test.cc memory_shares_test.cc placement_file_test.cc
             DEPS sextant_file_watch sextant_testing)
