#!/usr/bin/env bash
# Builds Sextant, without optimisation, with conda-forge's current gRPC, Protobuf, Abseil, RocksDB and cpp-httplib.
#
#   current_libraries.sh             installs the client library, links the program of docs/reference/client.md, and
#                                    runs it against a cluster of the programs in SEXTANT_BIN_DIR [build/bin]
#   current_libraries.sh --programs  builds the four programs, and runs a zone's outage with them
#
# The libraries stay in the user's cache, at one path for all checkouts, so that ccache serves a fresh clone. Remove
# that folder to get newer ones. JOBS limits the number of compilers.
set -euo pipefail
checkout=$(cd "$(dirname "$0")/../.." && pwd)
libraries="${XDG_CACHE_HOME:-$HOME/.cache}/sextant/current-libraries/prefix"
sextant=$(realpath -m "${SEXTANT_BIN_DIR:-$checkout/build/bin}/sextant")

say() { echo "current_libraries: $*"; }
fail() { say "$@" >&2; exit 1; }
quietly() { "$@" >"$folder/log" 2>&1 || { cat "$folder/log" >&2; fail "this failed: $*"; }; }

install_libraries() {
  local packages=(libgrpc libprotobuf libabseil rocksdb zlib cpp-httplib) package
  if [[ "$(cat "$libraries/installed" 2>/dev/null)" != "${packages[*]}" ]]; then
    say "installing the libraries in $libraries"
    rm -rf "$libraries"
    quietly micromamba create -y -p "$libraries" --override-channels -c conda-forge "${packages[@]}"
    echo "${packages[*]}" >"$libraries/installed"
  fi
  for package in "${packages[@]}"; do
    say "$(basename "$libraries/conda-meta/$package"-[0-9]*.json .json)"
  done
}

configure() { # the sources, the build's folder; what follows goes to cmake
  quietly cmake -G Ninja -S "$1" -B "$2" -DCMAKE_PREFIX_PATH="$libraries" \
    -DCMAKE_BUILD_TYPE=Debug -DCMAKE_CXX_FLAGS_DEBUG="-O0 -g0" "${@:3}"
}

compile() { ninja -j "$("$checkout/deploy/build-jobs.sh")" -k 0 -C "$@"; }

# CMake takes a library of the system without a word if it cannot use the one in the prefix.
must_load() { # the program, the libraries
  local name
  for name in "${@:2}"; do
    [[ "$(ldd "$1")" == *"=> $libraries/lib/lib$name.so"* ]] || fail "$1 does not load lib$name from $libraries"
  done
}

test_client() {
  local build="$checkout/build/current-libraries/client" endpoint said cents
  [[ -x "$sextant" ]] || fail "$sextant is missing: run make build, or set SEXTANT_BIN_DIR"
  configure "$checkout" "$build" -DSEXTANT_CLIENT_ONLY=ON
  compile "$build" sextant_public_client
  quietly cmake --install "$build" --component dev --prefix "$folder/installed"

  awk '/^```/ { inside = $0 == "```cpp" && ++seen == 1; next } inside' "$checkout/docs/reference/client.md" >app.cc
  printf '%s\n' 'cmake_minimum_required(VERSION 3.25)' 'project(app CXX)' 'find_package(Sextant REQUIRED)' \
    'add_executable(app app.cc)' 'target_link_libraries(app PRIVATE sextant::client)' >CMakeLists.txt
  # These libraries need the newer libstdc++ that lies beside them.
  configure . app -DSextant_ROOT="$folder/installed" -DCMAKE_EXE_LINKER_FLAGS="-L$libraries/lib -Wl,-rpath,$libraries/lib"
  compile app
  must_load app/app grpc++ protobuf absl_status

  endpoint=$("$sextant" cluster up --dir data --readers 0 --output json | sed -nE 's/^  "endpoint": "(.*)",$/\1/p')
  quietly "$sextant" sql --dir data \
    -e "CREATE TABLE account (id INTEGER PRIMARY KEY, cents INTEGER); INSERT INTO account VALUES (7, 500)"
  said=$(app/app "$endpoint")
  cents=$("$sextant" sql --dir data --mode csv -e "SELECT cents FROM account" | tail -n 1 | tr -d '\r')
  [[ "$said $cents" == "OK 400" ]] || fail "the program said \"$said\" and left $cents cents; wanted OK and 400"
  say "a program with the client library has committed a transaction"
}

test_programs() {
  local build="$checkout/build/current-libraries/programs"
  configure "$checkout" "$build" -DSEXTANT_BUILD_TESTS=OFF -DSEXTANT_BUILD_BENCH=OFF
  compile "$build" sextant sextant-storage-node sextant-compute-node sextant-edge-node
  must_load "$build/bin/sextant-storage-node" grpc++ protobuf absl_status rocksdb
  rm -rf "$build/az-outage"
  SEXTANT_BIN_DIR="$build/bin" "$build/bin/sextant" fault run az-outage --dir "$build/az-outage"
}

clean_up() {
  if [[ -d "$folder/data" ]]; then "$sextant" cluster down --dir "$folder/data" >/dev/null || true; fi
  rm -rf "$folder"
}

[[ $# == 0 || "$*" == --programs ]] || { echo "usage: $0 [--programs]" >&2; exit 2; }
command -v micromamba >/dev/null || { say "skipped, micromamba is not installed"; exit 0; }
export SEXTANT_BIN_DIR="${sextant%/*}"
folder=$(mktemp -d)
trap clean_up EXIT
cd "$folder"
install_libraries
if (($# == 0)); then test_client; else test_programs; fi
