# edge-node: targets

# sextant_router: which region answers a query, pure.
sextant_core_library(sextant_router SOURCES router/router.cc DEPS sextant_base sextant_roles absl::status absl::strings absl::time)

# sextant_region_book: what the router is told of a region.
sextant_library(sextant_region_book SOURCES regions/region_book.cc DEPS sextant_client sextant_router)

# sextant_regions: the router with its measurements, and connections to compute nodes.
sextant_library(sextant_regions RPC SOURCES regions/session_pool.cc regions/region.cc regions/regions.cc
                DEPS sextant_region_book sextant_shared_links)

# sextant_edge_sessions: runs the requests of clients in the regions.
sextant_library(sextant_edge_sessions RPC
                SOURCES sessions/edge_logins.cc sessions/edge_sessions.cc sessions/sql_messages.cc
                DEPS sextant_regions sextant_sessions sextant_access sextant_rpc sextant_run sextant_release_0_3_0)

# sextant_route_watch: follows the routes in an etcd.
sextant_library(sextant_route_watch RPC SOURCES routes/route_watch.cc DEPS sextant_edge_routes sextant_regions)

# sextant_console_proxy: passes the console's requests to a compute node.
find_package(CURL REQUIRED)
sextant_library(sextant_console_proxy RPC SOURCES console/console_proxy.cc console/node_request.cc
                DEPS sextant_regions sextant_access sextant_frontend sextant_json sextant_rpc CURL::libcurl)

sextant_binary(sextant-edge-node RPC SOURCES server/main.cc server/edge_flags.cc server/edge_node.cc server/edge_status.cc
                       server/edge_databases.cc server/edge_health.cc server/edge_regions.cc server/edge_shards.cc server/edge_tls.cc
               DEPS sextant_cluster_shards sextant_database_list sextant_router_backend sextant_edge_sessions sextant_frontend
                    sextant_file_watch sextant_route_watch sextant_rpc sextant_allocator sextant_archives sextant_json sextant_console_proxy)
sextant_test(edge_node_test RPC WHOLE
             SOURCES regions/region_book_test.cc
                     router/router_test.cc routes/route_watch_test.cc sessions/edge_logins_test.cc
                     sessions/edge_sessions_test.cc
             DEPS sextant_cluster sextant_frontend sextant_edge_sessions sextant_mysql_client sextant_route_watch
                  sextant_sql_service sextant_sql_testing sextant_testing)
