# sextant_sql_text: what clients and servers read from the text of a statement.
sextant_library(sextant_sql_text SOURCES statement_kind.cc statement_text.cc DEPS sextant_base sextant_roles)
if(SEXTANT_CLIENT_ONLY)
  return()
endif()

# sextant_sql_wire: requests and responses as Protobuf messages.
sextant_library(sextant_sql_wire RPC SOURCES wire.cc DEPS sextant_sql_text sextant_proto sextant_rpc)
sextant_test(sql_text_test WHOLE SOURCES statement_kind_test.cc statement_text_test.cc DEPS sextant_sql_text)
