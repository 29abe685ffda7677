# sextant_sqlite_additions: what every connection to a user's database gets: functions of MySQL and of later SQLites,
# repeatable chance, limited temporary files, and the guard of a shard.
sextant_library(sextant_sqlite_additions
                SOURCES builtin_functions.cc column_functions.cc date_functions.cc decimal.cc mysql_collated.cc
                        mysql_dates.cc mysql_functions.cc mysql_json.cc mysql_json_set.cc mysql_moment.cc
                        mysql_numbers.cc mysql_texts.cc newer_functions.cc old_values.cc optimizer_faults.cc regexp.cc
                        sqlite_internals.cc statement_chance.cc temp_file.cc time_format.cc ../shard/guard.cc
                DEPS sextant_base sextant_changes sextant_program sextant_schema sextant_sessions sextant_shard_rules
                     sextant_sql_text SQLite3::SQLite3 absl::str_format absl::time OpenSSL::Crypto)
target_compile_definitions(sextant_sqlite_additions PUBLIC SQLITE_ENABLE_PREUPDATE_HOOK)
target_link_libraries(sextant_sqlite_additions PRIVATE re2::re2 ${CMAKE_DL_LIBS})
sextant_test(sqlite_test WHOLE SOURCES date_functions_test.cc describe_table_test.cc newer_functions_test.cc read_ahead_test.cc regexp_test.cc
             DEPS sextant_sql_testing sextant_sqlite_additions)
