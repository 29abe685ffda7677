# sextant_placement: where protection groups are to lie, and which segments move next. Pure.
sextant_core_library(sextant_placement
                     SOURCES balance.cc choice.cc layout.cc pace.cc vacate.cc
                     # ALONE: mutants replace them
                     ALONE fleet.cc moves.cc placement.cc
                     DEPS sextant_base)
# sextant_placement_model: modelled nodes under it, for `sextant fleet simulate`.
sextant_core_library(sextant_placement_model SOURCES model.cc risk.cc simulation.cc DEPS sextant_placement)
sextant_test(placement_test WHOLE SOURCES placement_test.cc DEPS sextant_placement_model)
