# sextant_schema: the definitions of tables, their MySQL types, and the steps of a change.
sextant_core_library(sextant_schema
                     SOURCES column_type.cc sql_reader.cc table.cc table_reader.cc
                     DEPS sextant_base sextant_sql_text)
