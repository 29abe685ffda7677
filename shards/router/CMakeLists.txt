# sextant_prover: which shard keys a statement can touch, from its bytecode and its tokens.
sextant_core_library(sextant_prover SOURCES constants.cc literals.cc opcodes.cc prover.cc tokens.cc DEPS sextant_base sextant_sql_text absl::inlined_vector)
# sextant_router_plans: the schema of a sharded database, its rules, and the routes of statements.
sextant_library(sextant_router_plans
                SOURCES aggregate.cc assignments.cc failure.cc key_changes.cc local_db.cc model.cc plan.cc rules.cc schema.cc table_copy.cc
                DEPS sextant_prover sextant_shard_guard sextant_newer_functions sextant_optimizer_faults sextant_temp_file)
# sextant_shard_router: sessions that run those routes on shards.
sextant_library(sextant_shard_router
                SOURCES changes.cc copies.cc definitions.cc gather.cc inserts.cc pragmas.cc reads.cc router_schema.cc router_session.cc scan.cc
                        statement_run.cc stored_rows.cc transaction.cc writes.cc
                DEPS sextant_router_plans sextant_dialect sextant_roles sextant_run sextant_sql_memory)
sextant_library(sextant_router_backend SOURCES delivery.cc router_backend.cc DEPS sextant_shard_router sextant_sessions sextant_run)

sextant_test(router_differential_test WHOLE SOURCES differential_test.cc DEPS sextant_shard_router)
sextant_test(router_session_test WHOLE SOURCES chinook_test.cc migration_test.cc prover_test.cc router_session_test.cc streaming_test.cc
             DEPS sextant_router_backend absl::cleanup)
