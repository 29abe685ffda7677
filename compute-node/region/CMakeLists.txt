# sextant_region_mirror: follows the log of another region, and watches the other regions.
sextant_library(sextant_region_mirror RPC
                SOURCES origin_hold.cc other_regions.cc region_copy.cc region_mirror.cc region_mirror_terms.cc
                        region_watch.cc
                DEPS sextant_sql sextant_volume_wire sextant_writer_volume sextant_proto sextant_wire sextant_rpc
                     gRPC::grpc++)
sextant_test(other_regions_test RPC WHOLE SOURCES origin_hold_test.cc other_regions_test.cc
             DEPS sextant_compute_service sextant_testing)
