# sextant_store_core: the pure rules of the store, of its journal, and of the pace of background work.
sextant_core_library(sextant_store_core
                     SOURCES scheduler/pace.cc store/confirmations.cc store/position_set.cc store/store_codec.cc
                             store/wal_salvage.cc store/witness.cc store/journal/journal_frame.cc
                             store/journal/journal_index.cc store/journal/journal_marks.cc store/journal/journal_ring.cc
                     DEPS sextant_base absl::btree absl::inlined_vector)
# sextant_journal: the journal in front of a store's log, damaged files, and the scheduler of background work.
sextant_library(sextant_journal
                SOURCES scheduler/scheduler.cc store/set_aside.cc store/uncached_file.cc store/journal/journal.cc
                        store/journal/journal_damage.cc store/journal/journal_directory.cc
                        store/journal/journal_maintenance.cc store/journal/journaled_store.cc
                DEPS sextant_io sextant_program sextant_store_core spdlog::spdlog)

add_subdirectory(store)
add_subdirectory(segment)
add_subdirectory(server)
