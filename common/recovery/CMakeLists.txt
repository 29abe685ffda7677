# sextant_recovery: from six nodes to an open volume, pure.
sextant_core_library(sextant_recovery
  SOURCES adoption.cc copied_members.cc discovery.cc founding.cc members_ahead.cc mirror_terms.cc opening.cc
          mirror_start.cc ordinary_recovery.cc page_copy.cc recovery.cc recovery_copies.cc recovery_duties.cc
          recovery_losses.cc rejoin.cc repair.cc repair_plan.cc result_check.cc
          stored_volume.cc survey.cc tail_analysis.cc tail_reader.cc witnesses.cc write_back.cc written_pages.cc
  DEPS sextant_base
       absl::btree absl::inlined_vector absl::strings)
sextant_test(recovery_test WHOLE
             SOURCES adoption_test.cc discovery_test.cc founding_test.cc large_volume_test.cc recovery_copies_test.cc recovery_losses_test.cc recovery_regions_test.cc
                     mirror_terms_test.cc recovery_test.cc repair_test.cc tail_test.cc witnesses_test.cc written_pages_test.cc
                     manual_example_test.cc result_check_test.cc
             DEPS sextant_recovery)
