# sextant_branch_copier: the copy of a branch's parent. sextant_grpc_parent: the calls to that parent.
sextant_library(sextant_branch_copier SOURCES branch_copier.cc DEPS sextant_page_one sextant_raw sextant_writer_volume)
sextant_library(sextant_grpc_parent RPC SOURCES grpc_parent.cc
                DEPS sextant_cluster_client sextant_database_list sextant_rpc sextant_run)
