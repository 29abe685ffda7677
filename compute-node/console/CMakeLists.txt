# The page that shows a cluster, compiled in.
set(SEXTANT_CONSOLE_FILES console.html console.css main.js chart.js cluster.js fleet.js lists.js logs.js overview.js plots.js
    shards.js text.js)
list(TRANSFORM SEXTANT_CONSOLE_FILES PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/page/)
sextant_embed(SEXTANT_CONSOLE_PAGE sextant::frontend::PageFileText ${SEXTANT_CONSOLE_FILES})

# sextant_console: the page and its routes. sextant_cluster_view: the status that it shows.
sextant_library(sextant_console SOURCES console_handler.cc ALONE ${SEXTANT_CONSOLE_PAGE} DEPS sextant_frontend)
sextant_library(sextant_cluster_view RPC SOURCES cluster_view.cc
                DEPS sextant_console sextant_cluster_client sextant_database_list sextant_compute_service)
sextant_test(console_test RPC WHOLE SOURCES console_handler_test.cc
             DEPS sextant_console sextant_sql_service sextant_sql_testing sextant_http_client sextant_testing)
