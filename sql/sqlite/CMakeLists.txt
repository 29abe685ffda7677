# sextant_statement_chance: random numbers and the time, repeatable for a replay.
sextant_library(sextant_statement_chance SOURCES statement_chance.cc DEPS sextant_base SQLite3::SQLite3 OpenSSL::Crypto)
# sextant_optimizer_faults: how to compile a statement that the loaded SQLite would get wrong.
sextant_library(sextant_optimizer_faults SOURCES optimizer_faults.cc DEPS sextant_sql_text SQLite3::SQLite3)
# sextant_temp_file: temporary files within --sql-temp-space.
sextant_library(sextant_temp_file SOURCES temp_file.cc DEPS sextant_base sextant_sql_memory sextant_statement_chance SQLite3::SQLite3)
# sextant_old_values: the row that a preupdate hook is called for.
sextant_library(sextant_old_values SOURCES old_values.cc DEPS sextant_schema sextant_sqlite_query)
target_compile_definitions(sextant_old_values PUBLIC SQLITE_ENABLE_PREUPDATE_HOOK)
# sextant_mysql_functions: those that the translation of MySQL's SQL calls.
sextant_library(sextant_mysql_functions
                SOURCES decimal.cc mysql_collated.cc mysql_dates.cc mysql_functions.cc mysql_json.cc mysql_json_set.cc mysql_moment.cc mysql_numbers.cc mysql_texts.cc
                DEPS sextant_base sextant_schema sextant_sqlite_query sextant_json sextant_sql_memory sextant_sql_text SQLite3::SQLite3 OpenSSL::Crypto absl::str_format absl::time)
# sextant_newer_functions: those of later releases of SQLite, for every connection to a user's database.
sextant_library(sextant_newer_functions
                SOURCES builtin_functions.cc column_functions.cc date_functions.cc newer_functions.cc regexp.cc sqlite_internals.cc time_format.cc
                DEPS sextant_base sextant_mysql_functions sextant_schema sextant_sql_text SQLite3::SQLite3 absl::str_format absl::time)
target_link_libraries(sextant_newer_functions PRIVATE re2::re2 ${CMAKE_DL_LIBS})
sextant_test(sqlite_test WHOLE SOURCES date_functions_test.cc describe_table_test.cc newer_functions_test.cc read_ahead_test.cc regexp_test.cc
             DEPS sextant_newer_functions sextant_old_values sextant_sql_testing)
