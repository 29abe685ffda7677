# sextant_schema: the definitions of tables, their MySQL types, and the steps of a change.
sextant_core_library(sextant_schema
                     SOURCES alter.cc catalog.cc change.cc collisions.cc column_type.cc database.cc declare.cc fit.cc mysql_form.cc
                             present_names.cc sql_reader.cc
                             asked_way.cc enum_use.cc fills.cc renaming.cc lenient_value.cc method.cc steps.cc stored_value.cc table.cc table_reader.cc time_scanner.cc time_value.cc
                     DEPS sextant_base sextant_sql_text absl::str_format)
