# sextant_local_machines: the agents of `sextant cluster up --machines`.
sextant_library(sextant_local_machines RPC SOURCES machine_list.cc machine_processes.cc
                DEPS sextant_cluster sextant_fleet_client)
