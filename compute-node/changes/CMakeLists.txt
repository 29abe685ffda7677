# sextant_change_source: a node's pages and commits, for MySQL's replication protocol.
sextant_library(sextant_change_source RPC SOURCES change_source.cc position_reporter.cc volume_feed.cc
                DEPS sextant_log_services sextant_region_mirror sextant_replication)
