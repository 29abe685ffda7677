# Protocols by which programs in any language reach SQL.
find_package(Boost 1.74 CONFIG REQUIRED) # headers: Asio, Beast

# sextant_dialect: MySQL's SQL as SQLite's.
sextant_library(sextant_dialect
                SOURCES dialect/cursor.cc dialect/data_statements.cc dialect/database_translator.cc dialect/functions.cc
                        dialect/lexer.cc dialect/parse_expression.cc dialect/parse_select.cc dialect/print_call.cc
                        dialect/print_comparison.cc dialect/print_expression.cc dialect/print_select.cc
                        dialect/printer.cc dialect/tokens.cc dialect/translate.cc dialect/types.cc
                        dialect/catalog.cc dialect/constraint_errors.cc dialect/definitions.cc
                        dialect/session_commands.cc dialect/session_effects.cc dialect/variables.cc
                        dialect/conversion.cc dialect/retranslation.cc dialect/literals.cc dialect/translation_cache.cc
                        dialect/grouping.cc dialect/lock_calls.cc dialect/print_stored.cc dialect/show.cc dialect/sql_mode.cc
                        dialect/coercion.cc dialect/literal_rows.cc dialect/names.cc dialect/parameters.cc dialect/safe_updates.cc dialect/stars.cc dialect/trigger_clauses.cc
                ALONE dialect/parse_write.cc # so that a test can count its calls
                DEPS sextant_schema sextant_sessions sextant_sql_text SQLite3::SQLite3 absl::hash absl::strings
                     absl::statusor)
sextant_test(dialect_test WHOLE SOURCES dialect/dialect_test.cc dialect/dialect_limits_test.cc dialect/results_test.cc
                                        dialect/index_use_test.cc dialect/literals_test.cc
             DEPS sextant_dialect sextant_sqlite_additions)

# sextant_protocols: all of them without I/O; what clients ask as SQL, and what it answers in their words.
sextant_library(sextant_protocols
                SOURCES hrana/batch_run.cc hrana/cursor.cc hrana/errors.cc hrana/pipeline.cc hrana/request.cc
                        hrana/result_text.cc hrana/stream.cc hrana/values.cc
                        mysql/conversation.cc mysql/errors.cc mysql/login.cc mysql/parameters.cc mysql/rows.cc
                        mysql/field.cc mysql/process_list.cc mysql/statements_results.cc
                        mysql/statements_transactions.cc mysql/statements_upkeep.cc mysql/time_value.cc
                        mysql/statement_runner.cc mysql/statements.cc mysql/statements_locks.cc mysql/wire.cc
                        planetscale/message.cc planetscale/result.cc json_document.cc
                DEPS sextant_dialect sextant_io sextant_program sextant_sessions sextant_sql_text SQLite3::SQLite3
                     absl::strings absl::statusor)
sextant_test(protocols_test WHOLE
             SOURCES json_document_test.cc hrana/pipeline_test.cc hrana/request_test.cc hrana/values_test.cc
                     mysql/field_test.cc mysql/statements_test.cc planetscale/message_test.cc planetscale/result_test.cc
                     replication/events_test.cc
             DEPS sextant_protocols sextant_sql_testing sextant_replication)

# sextant_replication: MySQL's replication protocol, and the first copy for a replica.
find_package(ZLIB REQUIRED)
sextant_library(sextant_replication
                SOURCES replication/binlog_dump.cc replication/commands.cc replication/events.cc
                        replication/first_copy.cc replication/replica_table.cc replication/replica_value.cc
                        replication/consumer_catalog.cc replication/replica_change.cc replication/replica_key.cc
                DEPS sextant_changes sextant_protocols ZLIB::ZLIB)

# sextant_frontend: the servers that speak them.
sextant_library(sextant_frontend
                SOURCES connection.cc event_loop.cc http/http_connection.cc mysql/mysql_connection.cc # Asio is read in one unit
                        mysql/mysql_connection_replication.cc
                        http/cursor_call.cc http/hrana_call.cc http/hrana_handler.cc http/websocket_refusal.cc listeners.cc
                        http/database_handler.cc http/health_handler.cc
                        planetscale/dialogue.cc planetscale/planetscale_handler.cc
                ALONE http/http_flags.cc listeners_tls.cc
                DEPS sextant_connect sextant_io sextant_program sextant_protocols sextant_replication Boost::headers
                     OpenSSL::SSL OpenSSL::Crypto Threads::Threads)
sextant_test(frontend_test RPC WHOLE
             SOURCES http/http_server_test.cc large_requests_test.cc mysql/mysql_server_test.cc
                     mysql/mysql_login_test.cc mysql/mysql_session_test.cc
                     mysql/process_list_test.cc planetscale/planetscale_handler_test.cc
             DEPS sextant_frontend sextant_http_client sextant_services sextant_sql_testing sextant_testing)
