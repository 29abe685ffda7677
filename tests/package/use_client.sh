#!/usr/bin/env bash
# Builds the program of docs/reference/client.md outside the checkout, in each way that the page names:
#
#   use_client.sh CHECKOUT PREFIX          by find_package and by pkg-config, with what is installed in PREFIX
#   use_client.sh CHECKOUT PREFIX GIT_URL  and by FetchContent, with the newest commit there
#
# Leaves by-cmake, by-pkg-config and by-fetch in the present folder, and the program for record logs as logs-by-pkg-config.
set -euo pipefail
checkout="$1" prefix="$2" url="${3:-}"

program() { # its number on the page [1]
  awk -v wanted="${1:-1}" '/^```/ { inside = $0 == "```cpp" && ++seen == wanted; next } inside' \
    "$checkout/docs/reference/client.md"
}
project() { # name, the lines that bring sextant::client; what follows goes to cmake
  mkdir -p "$1"
  program >"$1/app.cc"
  printf '%s\n' 'cmake_minimum_required(VERSION 3.25)' 'project(app CXX)' "$2" 'add_executable(app app.cc)' \
    'target_link_libraries(app PRIVATE sextant::client)' >"$1/CMakeLists.txt"
  cmake -S "$1" -B "$1/build" "${@:3}" >"$1/configure.log" 2>&1 || { cat "$1/configure.log" >&2; exit 1; }
}

project cmake 'find_package(Sextant 0.1 REQUIRED)' -DCMAKE_PREFIX_PATH="$prefix"
cmake --build cmake/build >/dev/null
mv cmake/build/app by-cmake
project lower-case 'find_package(sextant 0.3 REQUIRED)' -DCMAKE_PREFIX_PATH="$prefix"
project last-release 'find_package(Sextant 0.4 REQUIRED)' -DCMAKE_PREFIX_PATH="$prefix"

# A checkout inside another project asks for nothing that servers and tests need. Only configured: by-fetch is compiled.
without=()
for package in RocksDB SQLite3 Boost prometheus-cpp spdlog yaml-cpp nlohmann_json GTest benchmark Python3; do
  without+=("-DCMAKE_DISABLE_FIND_PACKAGE_$package=ON")
done
project checkout "add_subdirectory($checkout sextant)" "${without[@]}"

program >app.cc
pkgconfig=$(find "$prefix/lib" "$prefix/lib64" -name sextant.pc -printf '%h' -quit 2>/dev/null)
export PKG_CONFIG_PATH="$pkgconfig"
read -ra flags < <(pkg-config --cflags --libs sextant)
c++ -std=c++20 app.cc -o by-pkg-config "${flags[@]}"
program 2 >logs.cc
c++ -std=c++20 logs.cc -o logs-by-pkg-config "${flags[@]}"

if [[ -n "$url" ]]; then
  project fetch "include(FetchContent)
FetchContent_Declare(sextant GIT_REPOSITORY $url GIT_TAG HEAD)
FetchContent_MakeAvailable(sextant)"
  cmake --build fetch/build --parallel "$("$checkout/deploy/build-jobs.sh")" >/dev/null
  mv fetch/build/app by-fetch
fi
echo "use_client: built" by-*
