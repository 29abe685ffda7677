find_package(CURL REQUIRED)

# sextant_cli: the SQL shell.
find_library(EDIT_LIBRARY edit REQUIRED)  # libedit-dev
find_path(EDIT_INCLUDE_DIR histedit.h REQUIRED)
sextant_library(sextant_cli RPC
  SOURCES sql/cell_lines.cc sql/completion.cc sql/csv_reader.cc sql/csv_records.cc sql/database_file.cc
          sql/dot_commands.cc sql/dump.cc sql/dump_writer.cc sql/error_place.cc sql/import.cc sql/import_source.cc
          sql/instead_of.cc sql/line_reader.cc
          sql/local_database.cc sql/output_commands.cc sql/output_file.cc sql/pager.cc sql/parameters.cc sql/plan_printer.cc
          sql/prompt.cc sql/row_batch.cc sql/row_printer.cc sql/schema_commands.cc sql/schema_text.cc
          sql/shell.cc sql/statement_runner.cc sql/statement_splitter.cc sql/table_printer.cc
          sql/text_decoder.cc sql/value_text.cc sql/virtual_table_loader.cc sql/wait_line.cc
  DEPS sextant_backup sextant_changes sextant_client sextant_cluster_client sextant_program sextant_proto sextant_schema
       sextant_status absl::str_format SQLite3::SQLite3 ${EDIT_LIBRARY})

# sextant_operations: what the commands do to a cluster.
sextant_library(sextant_operations RPC
  SOURCES operations/backup/archive_list.cc operations/backup/archive_record.cc operations/backup/archive_setting.cc
          operations/backup/cluster_archive.cc operations/backup/cluster_restore.cc operations/backup/copy_source.cc
          operations/backup/covered_databases.cc operations/backup/dormant_settings.cc operations/backup/export_hold.cc
          operations/backup/full_backups.cc operations/backup/import_file.cc operations/backup/restore.cc
          operations/backup/restore_source.cc operations/backup/restored_users.cc operations/backup/shard_archive.cc
          operations/backup/storage_export.cc operations/backup/volume_files.cc operations/backup/work_folder.cc
          operations/cluster/cluster.cc operations/cluster/cluster_edge.cc operations/cluster/cluster_start.cc
          operations/cluster/downgrade_check.cc operations/cluster/edge_routes.cc operations/cluster/local_upgrade.cc
          operations/cluster/locked_cluster.cc operations/cluster/locked_remote.cc operations/cluster/node_control.cc
          operations/cluster/node_drain.cc operations/cluster/node_roles.cc operations/cluster/remote.cc
          operations/cluster/remote_adoption.cc operations/cluster/remote_upgrade.cc
          operations/cluster/rolling_restart.cc operations/cluster/segment_change.cc operations/cluster/set_up.cc
          operations/cluster/upgrade.cc operations/cluster/volume_repair.cc operations/databases/branch_creation.cc
          operations/databases/branches.cc operations/databases/database_changes.cc
          operations/databases/database_views.cc operations/databases/named_databases.cc
          operations/databases/scratch_volume.cc operations/databases/shard_access.cc
          operations/databases/shard_split.cc operations/regions/local_rejoin.cc operations/regions/region_list.cc
          operations/regions/region_promotion.cc operations/regions/region_reads.cc operations/regions/region_rejoin.cc
          operations/regions/region_relay.cc operations/regions/region_start.cc operations/regions/remote_regions.cc
          operations/regions/remote_rejoin.cc operations/users/shard_login.cc operations/users/user_change.cc
          operations/users/user_rules.cc operations/users/user_table.cc operations/users/user_transaction.cc
          command/compute_nodes.cc command/context.cc command/engine_option.cc command/terminal.cc
          command/time_options.cc
  DEPS sextant_agent sextant_archives sextant_backup sextant_binlog sextant_cli sextant_cluster sextant_cluster_client
       sextant_edge_routes sextant_fleet_client sextant_recovery sextant_rpc sextant_sessions sextant_shard_split
       absl::cleanup CURL::libcurl)

sextant_binary(sextant RPC
  SOURCES main.cc command/accept_loss.cc command/access_command.cc command/backup_command.cc command/bench_command.cc
          command/bench_report_command.cc command/binlog_command.cc command/branch_command.cc
          command/certificate_command.cc command/changes_command.cc command/cluster_addresses.cc
          command/cluster_command.cc command/cluster_machines.cc command/cluster_status.cc command/compare_command.cc
          command/config_file.cc command/consumer_command.cc command/database_command.cc command/database_verbs.cc
          command/events_command.cc command/fault_command.cc command/fleet_command.cc command/log_command.cc
          command/misc_command.cc command/node_command.cc command/ping_command.cc command/postgres_command.cc
          command/postgres_status.cc command/promote_command.cc command/region_command.cc command/rejoin_command.cc
          command/route_command.cc command/route_options.cc command/segment_command.cc command/session_command.cc
          command/set_up_command.cc command/shard_command.cc command/sql_command.cc command/upgrade_command.cc
          command/usage_error.cc command/user_command.cc command/volume_command.cc command/volume_file_command.cc
          command/volume_repair_command.cc log/append_lines.cc log/interruption.cc log/line_records.cc log/log_list.cc
          log/print_records.cc
  DEPS sextant_fault_operations sextant_generators sextant_operations sextant_postgres)

sextant_test(cli_test RPC WHOLE
             SOURCES sql/dot_commands_test.cc sql/dump_test.cc sql/import_test.cc sql/row_printer_test.cc sql/shell_test.cc
                     sql/statement_splitter_test.cc
             DEPS sextant_cli sextant_services sextant_sql_testing)
sextant_test(operations_test RPC WHOLE
             SOURCES operations/backup/backup_choices_test.cc operations/backup/restored_users_test.cc
                     operations/cluster/rolling_restart_test.cc operations/cluster/upgrade_test.cc
                     operations/regions/region_rejoin_test.cc operations/users/user_rules_test.cc
             DEPS sextant_operations)
sextant_command_test(log_command_test USES cluster LABELS integration
                     COMMAND env SEXTANT_BIN_DIR=${SEXTANT_TEST_PROGRAMS} /usr/bin/python3
                             ${CMAKE_CURRENT_SOURCE_DIR}/log/log_command_test.py)
