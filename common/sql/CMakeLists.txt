# sextant_sql_text: SQL values, and what clients and servers read from the text of a statement.
sextant_core_library(sextant_sql_text SOURCES database_settings.cc lexer.cc redact.cc sqlite_message.cc statement_kind.cc statement_text.cc value.cc
                             virtual_table.cc
                     DEPS sextant_base sextant_roles)
# sextant_sql_memory: the budget behind --sql-memory.
sextant_library(sextant_sql_memory SOURCES memory_budget.cc DEPS sextant_base)
sextant_test(sql_memory_test WHOLE SOURCES memory_budget_test.cc DEPS sextant_sql_memory)

# sextant_sql_wire: requests and responses as Protobuf messages.
sextant_library(sextant_sql_wire RPC SOURCES wire.cc DEPS sextant_sql_text sextant_proto)
# sextant_sessions: the sessions of clients and the users that they log in as, in a compute node or an edge.
sextant_library(sextant_sessions SOURCES client_session.cc session_registry.cc user_cache.cc
                DEPS sextant_sql_text sextant_access sextant_run)

sextant_test(sql_text_test RPC WHOLE
             SOURCES lexer_test.cc redact_test.cc sqlite_message_test.cc statement_kind_test.cc statement_text_test.cc
                     wire_test.cc
             DEPS sextant_sql_wire SQLite::SQLite3)
