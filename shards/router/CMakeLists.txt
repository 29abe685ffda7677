# sextant_prover: which shard keys a statement can touch, from its bytecode and its tokens.
sextant_core_library(sextant_prover SOURCES constants.cc literals.cc opcodes.cc prover.cc tokens.cc
                     DEPS sextant_base sextant_sql_text absl::inlined_vector)
# sextant_shard_router: the schema of a sharded database, the routes of statements, and the sessions that run them.
sextant_library(sextant_shard_router
                SOURCES aggregate.cc assignments.cc changes.cc copies.cc definitions.cc delivery.cc failure.cc gather.cc
                        inserts.cc key_changes.cc local_db.cc model.cc plan.cc pragmas.cc reads.cc router_backend.cc
                        router_schema.cc router_session.cc rules.cc scan.cc schema.cc statement_run.cc stored_rows.cc
                        table_copy.cc transaction.cc writes.cc
                DEPS sextant_base sextant_dialect sextant_io sextant_prover sextant_sessions sextant_sqlite_additions)

sextant_test(router_differential_test WHOLE SOURCES differential_test.cc DEPS sextant_shard_router)
sextant_test(router_session_test WHOLE SOURCES chinook_test.cc migration_test.cc prover_test.cc router_session_test.cc streaming_test.cc
             DEPS sextant_shard_router absl::cleanup)
