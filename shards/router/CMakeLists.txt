# sextant_prover: which shard keys a statement can touch, from its bytecode and its tokens.
sextant_core_library(sextant_prover SOURCES constants.cc literals.cc opcodes.cc prover.cc tokens.cc
                     DEPS sextant_base sextant_sql_text absl::inlined_vector)
# sextant_shard_router: sessions that run those routes on shards.
sextant_library(sextant_shard_router
                SOURCES changes.cc copies.cc definitions.cc gather.cc inserts.cc pragmas.cc reads.cc router_schema.cc router_session.cc scan.cc
                        statement_run.cc stored_rows.cc transaction.cc writes.cc
                DEPS sextant_base sextant_dialect sextant_io sextant_sessions)

sextant_test(router_differential_test WHOLE SOURCES differential_test.cc DEPS sextant_shard_router)
sextant_test(router_session_test WHOLE SOURCES chinook_test.cc migration_test.cc prover_test.cc router_session_test.cc streaming_test.cc
             DEPS sextant_shard_router absl::cleanup)
