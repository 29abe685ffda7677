find_package(CURL REQUIRED)

# sextant_cli: the SQL shell.
find_library(EDIT_LIBRARY edit REQUIRED)  # libedit-dev
find_path(EDIT_INCLUDE_DIR histedit.h REQUIRED)
sextant_library(sextant_cli RPC
  SOURCES sql/cell_lines.cc sql/completion.cc sql/csv_reader.cc sql/database_file.cc sql/dot_commands.cc sql/dump.cc
          sql/dump_writer.cc sql/error_place.cc sql/import.cc sql/import_source.cc sql/instead_of.cc sql/line_reader.cc
          sql/local_database.cc sql/output_commands.cc sql/output_file.cc sql/pager.cc sql/parameters.cc sql/plan_printer.cc
          sql/prompt.cc sql/row_batch.cc sql/row_printer.cc sql/schema_commands.cc sql/schema_text.cc
          sql/shell.cc sql/statement_runner.cc sql/statement_splitter.cc sql/table_printer.cc
          sql/text_decoder.cc sql/value_text.cc sql/virtual_table_loader.cc sql/wait_line.cc
  DEPS sextant_backup sextant_changes sextant_client sextant_cluster_client sextant_program sextant_proto sextant_schema
       sextant_status absl::str_format SQLite3::SQLite3 ${EDIT_LIBRARY})

sextant_binary(sextant RPC
  SOURCES command/archive_list.cc
          main.cc command/archive_command.cc command/time_options.cc command/backup_command.cc command/bench_command.cc command/binlog_command.cc command/certificate_command.cc command/cluster_command.cc command/cluster_start.cc
          command/cluster_status.cc command/compare_command.cc command/compute_nodes.cc command/config_file.cc command/context.cc command/edge_routes.cc
          command/fault_command.cc command/misc_command.cc command/ping_command.cc
          command/promote_command.cc command/region_command.cc command/region_list.cc command/region_rejoin.cc command/region_relay.cc command/region_start.cc command/route_command.cc command/route_options.cc command/segment_command.cc command/sql_command.cc
          command/cluster_addresses.cc command/cluster_edge.cc command/cluster_machines.cc
          command/branch_command.cc command/branches.cc command/consumer_command.cc command/storage_export.cc command/terminal.cc
          command/export_hold.cc
          command/downgrade_check.cc command/region_reads.cc command/restore_cluster.cc command/rolling_restart.cc
          command/database_command.cc command/upgrade_command.cc command/usage_error.cc command/user_command.cc command/user_table.cc
          command/user_transaction.cc command/shard_login.cc
          command/session_command.cc command/volume_command.cc command/volume_file_command.cc
          command/volume_repair_command.cc command/accept_loss.cc command/changes_command.cc command/dormant_settings.cc
          command/database_verbs.cc command/database_views.cc command/named_databases.cc
          command/shard_access.cc command/shard_archive.cc command/shard_command.cc
          command/import_file.cc
          command/locked_cluster.cc command/locked_remote.cc command/node_command.cc command/node_drain.cc
          command/fleet_command.cc command/bench_report_command.cc command/scratch_volume.cc
          command/access_command.cc command/engine_option.cc
          command/work_folder.cc command/cluster_archive.cc command/cluster_restore.cc command/remote_rejoin.cc command/events_command.cc
          command/postgres_command.cc command/postgres_status.cc
          command/remote.cc command/remote_adoption.cc command/remote_regions.cc command/cluster.cc command/set_up_command.cc
          command/log_command.cc command/node_roles.cc
          log/append_lines.cc log/interruption.cc log/line_records.cc log/log_list.cc log/print_records.cc
  DEPS sextant_agent sextant_archives sextant_backup sextant_binlog sextant_cli sextant_cluster sextant_cluster_client
       sextant_edge_routes sextant_fault_operations sextant_fleet_client sextant_generators sextant_postgres
       sextant_recovery sextant_rpc sextant_sessions sextant_shard_split absl::cleanup CURL::libcurl)

sextant_test(cli_test RPC WHOLE
             SOURCES sql/dot_commands_test.cc sql/dump_test.cc sql/import_test.cc sql/row_printer_test.cc sql/shell_test.cc
                     sql/statement_splitter_test.cc
             DEPS sextant_cli sextant_services sextant_sql_testing)
sextant_command_test(log_command_test USES cluster LABELS integration
                     COMMAND env SEXTANT_BIN_DIR=${SEXTANT_TEST_PROGRAMS} /usr/bin/python3
                             ${CMAKE_CURRENT_SOURCE_DIR}/log/log_command_test.py)
