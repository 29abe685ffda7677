# Checks of what deploy/ ships, in Python: quick, and on loopback. They need the servers, and `sextant`.
foreach(name edge_console kubernetes kubernetes_static monitoring regions)
  add_test(NAME deploy_${name}
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py ${PROJECT_BINARY_DIR}/bin)
  set_tests_properties(deploy_${name} PROPERTIES TIMEOUT 600 LABELS deploy)
endforeach()
