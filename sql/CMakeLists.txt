# sextant_sql_text: SQL values, their collations, and what clients and servers read from the text of a statement.
sextant_core_library(sextant_sql_text
                     SOURCES collation/code_table.cc collation/names.cc collation/unicode_text.cc
                             request/database_settings.cc request/outline.cc request/release_0_4_0.cc
                             request/transaction_rules.cc request/types.cc request/value.cc
                             text/lexer.cc text/locking_clause.cc text/redact.cc text/sqlite_message.cc
                             text/schema_edit.cc text/statement_text.cc text/table_dialect.cc text/virtual_table.cc
                     ALONE text/statement_kind.cc # so that a test can count its calls
                     DEPS sextant_base sextant_roles)
# sextant_sql_memory: the budget behind --sql-memory.
sextant_library(sextant_sql_memory SOURCES session/memory_budget.cc DEPS sextant_base)
sextant_test(sql_memory_test WHOLE SOURCES session/memory_budget_test.cc DEPS sextant_sql_memory)

# sextant_sql_wire: requests and responses as Protobuf messages.
sextant_library(sextant_sql_wire RPC SOURCES request/wire.cc request/wire_control.cc DEPS sextant_sql_text sextant_proto)
# sextant_sessions: the sessions of clients and the users that they log in as, in a compute node or an edge.
sextant_library(sextant_sessions SOURCES session/client_session.cc session/session_registry.cc session/user_cache.cc
                DEPS sextant_sql_text sextant_access sextant_run)

sextant_test(sql_text_test RPC WHOLE
             SOURCES collation/unicode_text_test.cc request/transaction_rules_test.cc request/wire_test.cc
                     text/lexer_test.cc text/redact_test.cc text/sqlite_message_test.cc
                     text/quote_test.cc text/statement_kind_test.cc text/statement_text_test.cc text/table_dialect_test.cc
             DEPS sextant_sql_wire SQLite3::SQLite3)

if(SEXTANT_CLIENT_ONLY)
  find_package(SQLite3 3.40 QUIET)
endif()
if(SQLite3_FOUND)
  # sextant_sqlite_query: own queries on a SQLite connection, its values and its schema. The client library has it too.
  sextant_library(sextant_sqlite_query SOURCES sqlite/describe_table.cc sqlite/sqlite_query.cc sqlite/value_conversion.cc
                  sqlite/value_order.cc
                  DEPS sextant_sql_text SQLite3::SQLite3)
  # sextant_page_one: the header of a SQLite database, for whoever copies or follows one.
  sextant_library(sextant_page_one SOURCES sqlite/page_one.cc sqlite/prepare_pointer.cc DEPS sextant_base)
  # sextant_btree: the pages of SQLite's b-trees, and the scans that read them.
  sextant_library(sextant_btree SOURCES changes/btree.cc sqlite/recent_nodes.cc sqlite/scan_tracker.cc DEPS sextant_base)
  add_subdirectory(changes)
  add_subdirectory(schema)
  add_subdirectory(shard)
  add_subdirectory(changes/shards)
endif()
if(NOT SEXTANT_CLIENT_ONLY)
  add_subdirectory(sqlite)
  # sextant_release_0_3_0: control data in the forms of that release, for a rolling upgrade.
  sextant_library(sextant_release_0_3_0 RPC SOURCES request/release_0_3_0.cc DEPS sextant_shard_map sextant_sql_wire)
  sextant_test(release_0_3_0_test RPC WHOLE SOURCES request/release_0_3_0_test.cc
               DEPS sextant_release_0_3_0)
endif()
