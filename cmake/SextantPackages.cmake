# Debian packages, one for each component (`make package`): what `cmake --install` installs, and what a host needs to run
# the servers as services. The latter goes to the system's own folders and is installed by the package alone.
foreach(SERVER storage-node compute-node edge-node)
  foreach(instance "" @)
    set(CONFIG ${SERVER})
    if(instance)
      set(CONFIG %i)
    endif()
    set(unit ${PROJECT_BINARY_DIR}/sextant-${SERVER}${instance}.service)
    configure_file(deploy/package/server.service.in ${unit} @ONLY)
    install(FILES ${unit} DESTINATION /usr/lib/systemd/system COMPONENT server EXCLUDE_FROM_ALL)
  endforeach()
  install(FILES deploy/config/${SERVER}.yaml DESTINATION /etc/sextant COMPONENT server EXCLUDE_FROM_ALL)
endforeach()
install(FILES deploy/package/sextant.service DESTINATION /usr/lib/systemd/system COMPONENT server EXCLUDE_FROM_ALL)
foreach(package server:sextant-server command:sextant dev:libsextant-dev sqlite:libsqlite3-mod-sextant
                python:python3-sextant)
  string(REPLACE ":" ";" package ${package})
  list(POP_FRONT package component)
  install(FILES LICENSE DESTINATION /usr/share/doc/${package} RENAME copyright COMPONENT ${component} EXCLUDE_FROM_ALL)
  install(FILES sql/collation/LICENSE-UNICODE DESTINATION /usr/share/doc/${package} COMPONENT ${component} EXCLUDE_FROM_ALL)
endforeach()
# The programs contain these libraries (SextantArchives.cmake). The servers' package depends on the command's.
foreach(library libabsl libgrpc libprotobuf libre2 librocksdb)
  file(REAL_PATH /usr/share/doc/${library}-dev/copyright notice)
  install(FILES ${notice} DESTINATION /usr/share/doc/sextant RENAME copyright.${library} OPTIONAL
          COMPONENT command EXCLUDE_FROM_ALL)
endforeach()
install(FILES docs/guides/install.md DESTINATION /usr/share/doc/sextant-server COMPONENT server EXCLUDE_FROM_ALL)

set(CPACK_GENERATOR DEB)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_ALL server command dev sqlite python)
set(CPACK_COMPONENTS_GROUPING IGNORE)
set(CPACK_SET_DESTDIR ON) # for the absolute folders above
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_PACKAGE_CONTACT "The Sextant project")
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SECTION database)

set(CPACK_DEBIAN_SERVER_PACKAGE_NAME sextant-server)
set(CPACK_COMPONENT_SERVER_DESCRIPTION "Storage nodes, compute nodes and edges, and the service of the agent that runs them.")
set(CPACK_DEBIAN_SERVER_PACKAGE_DEPENDS "adduser, ca-certificates, libcurl4, sextant (= ${PROJECT_VERSION})") # the agent
set(CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA "")
foreach(script postinst prerm postrm conffiles)
  list(APPEND CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA ${PROJECT_SOURCE_DIR}/deploy/package/${script})
endforeach()

set(CPACK_DEBIAN_COMMAND_PACKAGE_NAME sextant)
set(CPACK_COMPONENT_COMMAND_DESCRIPTION "The command: SQL, local clusters, status, backups.")
# S3 needs the certificates. dpkg-shlibdeps does not see the libraries, because they are loaded at their first use.
set(CPACK_DEBIAN_COMMAND_PACKAGE_DEPENDS "ca-certificates, libcurl4, libpq5")
set(CPACK_DEBIAN_COMMAND_PACKAGE_RECOMMENDS sextant-server)

set(CPACK_DEBIAN_SQLITE_PACKAGE_NAME libsqlite3-mod-sextant)
set(CPACK_COMPONENT_SQLITE_DESCRIPTION "An extension for SQLite that reads the database of a cluster.")

set(CPACK_DEBIAN_PYTHON_PACKAGE_NAME python3-sextant)
set(CPACK_COMPONENT_PYTHON_DESCRIPTION "The Python package for record logs and pages.")
set(CPACK_DEBIAN_PYTHON_PACKAGE_SECTION python)
set(CPACK_DEBIAN_PYTHON_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_PYTHON_PACKAGE_DEPENDS "python3 (>= 3.11), python3-grpcio, python3-protobuf")
set(CPACK_DEBIAN_PYTHON_PACKAGE_CONTROL_EXTRA ${PROJECT_SOURCE_DIR}/deploy/package/python/prerm)

set(CPACK_DEBIAN_DEV_PACKAGE_NAME libsextant-dev)
set(CPACK_COMPONENT_DEV_DESCRIPTION "The C++ client library, for CMake and pkg-config, and the .proto files.")
set(CPACK_DEBIAN_DEV_PACKAGE_SECTION libdevel)
# gRPC's CMake package wants to see its plugins.
set(CPACK_DEBIAN_DEV_PACKAGE_DEPENDS
    "libabsl-dev, libgrpc++-dev, libprotobuf-dev, libssl-dev, protobuf-compiler, protobuf-compiler-grpc")
include(CPack)
