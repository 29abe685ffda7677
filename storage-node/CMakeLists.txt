add_subdirectory(scheduler)
add_subdirectory(store)
add_subdirectory(segment)
add_subdirectory(server)
