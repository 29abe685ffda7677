# sextant_fleet_status: machines, databases, events and placement, as text and as JSON.
sextant_library(sextant_fleet_status RPC SOURCES machines.cc overview.cc placement.cc simulated_fleet.cc
                DEPS sextant_fleet_core sextant_placement_model sextant_status)
sextant_test(fleet_status_test RPC WHOLE SOURCES machines_test.cc placement_test.cc DEPS sextant_fleet_status)
