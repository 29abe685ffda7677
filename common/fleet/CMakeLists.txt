# sextant_fleet_file: where the nodes of a cluster are, as an agent tells its servers.
sextant_library(sextant_fleet_file SOURCES fleet_file.cc DEPS sextant_base sextant_file sextant_json)
