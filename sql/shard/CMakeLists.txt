# sextant_shard_map: slots, and the shards that own them.
sextant_core_library(sextant_shard_map SOURCES shard_map.cc slot.cc ALONE split_plan.cc DEPS sextant_base sextant_schema sextant_sql_text)
# sextant_shard_guard: the shard's side of a routed statement.
sextant_library(sextant_shard_guard SOURCES guard.cc DEPS sextant_old_values sextant_sqlite_query sextant_shard_map sextant_statement_chance SQLite3::SQLite3)
target_compile_definitions(sextant_shard_guard PUBLIC SQLITE_ENABLE_PREUPDATE_HOOK)
add_subdirectory(commit)
# sextant_shard_steps: the steps of commits and cuts as SQL statements.
sextant_core_library(sextant_shard_steps SOURCES step_statement.cc DEPS sextant_shard_commit sextant_sql_text)
