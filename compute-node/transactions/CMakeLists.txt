# sextant_transactions: the rules of concurrent transactions, and the statements that they rewrite; pure.
sextant_core_library(sextant_transactions
                     SOURCES conflict_policy.cc id_reservations.cc insert_rewrite.cc row_lock_table.cc row_query.cc
                     DEPS sextant_base sextant_sql_text absl::flat_hash_map absl::inlined_vector absl::strings absl::time)
sextant_test(transactions_test WHOLE SOURCES rewrite_test.cc row_lock_table_test.cc rules_test.cc
             DEPS sextant_transactions)
