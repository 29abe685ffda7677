# These run the `sextant` command, as its users do.
sextant_test(cli_command_test RPC USES cluster LABELS integration
             SOURCES archive_history_test.cc follower_test.cc backup_test.cc command_test.cc folder_test.cc prompt_test.cc
                     region_fencing_test.cc region_test.cc restore_point_test.cc volume_repair_test.cc region_access_test.cc
             DEPS sextant_cluster sextant_services sextant_sql_testing)
sextant_cases(cli_command_test LONG MATCHING ArchiveHistoryTest FollowerCommandTest RegionFencingTest RegionAccessTest
              RestorePointTest ReleasedArchiveTest "RegionCommandTest.(Readers|OneIsLost|ANewOne)"
              "VolumeRepairTest.(Many|Refuses|TheLast|Works|Repairs|ADisk)")
sextant_test(changes_command_test USES cluster LABELS integration
             SOURCES changes_test.cc
             DEPS sextant::client SQLite3::SQLite3 nlohmann_json::nlohmann_json)
sextant_cases(changes_command_test LONG MATCHING GoesOnFrom ForcedPromotion ARegionThatLagged AStagedCommit)
sextant_test(other_engine_test RPC USES cluster LABELS integration
             SOURCES other_engine_test.cc raw_backup_test.cc
             DEPS sextant_client sextant_cluster)
sextant_cases(other_engine_test LONG MATCHING :OtherEngineTest AnEngineOnPageZero)
foreach(test IN ITEMS cli_command_test changes_command_test other_engine_test)
  add_dependencies(${test} sextant_test_programs)
endforeach()
