# sextant_transactions: the rules of concurrent transactions, and the statements that they rewrite; pure.
sextant_core_library(sextant_transactions
                     SOURCES id_reservations.cc insert_rewrite.cc lock_table.cc locking_query.cc program_reach.cc
                     DEPS sextant_base sextant_sql_text absl::flat_hash_map absl::inlined_vector absl::strings
                          absl::time)
