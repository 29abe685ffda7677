sextant_test(scout_test WHOLE SOURCES drawn_sql.cc drawn_test.cc limits_test.cc round_trips_test.cc
             DEPS sextant_sql_testing sextant_testing)
