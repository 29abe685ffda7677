# sextant_placement: where protection groups are to lie, and which segments move next. Pure.
sextant_core_library(sextant_placement
                     SOURCES balance.cc choice.cc layout.cc pace.cc vacate.cc
                     # ALONE: mutants replace them
                     ALONE fleet.cc moves.cc placement.cc
                     DEPS sextant_base)
