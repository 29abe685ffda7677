# sextant_prover: which shard keys a statement can touch, from its bytecode and its tokens.
sextant_core_library(sextant_prover SOURCES opcodes.cc prover.cc tokens.cc DEPS sextant_base sextant_sql_text absl::inlined_vector)
# sextant_router_plans: the schema of a sharded database, its rules, and the routes of statements.
sextant_library(sextant_router_plans
                SOURCES aggregate.cc failure.cc local_db.cc model.cc plan.cc rules.cc schema.cc
                DEPS sextant_prover sextant_shard_guard sextant_newer_functions sextant_optimizer_faults absl::cord)
# sextant_router: sessions that run those routes on shards.
sextant_library(sextant_router
                SOURCES catalog.cc definitions.cc gather.cc inserts.cc pragmas.cc reads.cc router_session.cc scan.cc
                        statement_run.cc transaction.cc writes.cc
                DEPS sextant_router_plans sextant_dialect sextant_roles sextant_run sextant_sql_memory)
sextant_library(sextant_router_backend SOURCES router_backend.cc DEPS sextant_router sextant_sessions sextant_run)
