# sextant_changes: row and schema changes from two states of a database's pages. SQLite only parses CREATE TABLE for it.
sextant_library(sextant_changes SOURCES deriver.cc key_search.cc redo_follower.cc schema_diff.cc schema_note.cc table_shape.cc
                new_rows.cc tree_diff.cc
                DEPS sextant_base sextant_btree sextant_sqlite_query)
sextant_test(changes_test WHOLE SOURCES redo_follower_test.cc DEPS sextant_changes absl::str_format)
