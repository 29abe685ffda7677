#!/usr/bin/env bash
# Runs drawn statements under ASan with UBSan, on two SQLites that are instrumented too: that of this Debian, and that
# of Debian's unstable release. Each gets half of the statements, from fresh seeds.
#
#   sanitized.sh [STATEMENTS]      100,000 by default; SCOUT_FIRST_SEED repeats a run
set -euo pipefail
cd "$(dirname "$0")/../.."
seeds=$((${1:-100000} / 250 / 2))
first=${SCOUT_FIRST_SEED:-$((RANDOM * 1000))}
build=$PWD/build/asan
suites=("$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" sid)
# Without lookaside and bulk memory, each allocation has bounds of its own.
options=(-DSQLITE_ENABLE_{COLUMN_METADATA,DBSTAT_VTAB,FTS5,MATH_FUNCTIONS,PREUPDATE_HOOK,RTREE,SESSION}
  -DSQLITE_ENABLE_UPDATE_DELETE_LIMIT -DSQLITE_OMIT_LOOKASIDE -DSQLITE_DEFAULT_PCACHE_INITSZ=0)

# The lists of sources stay in the folder, so the system's own are unchanged.
build_sqlite() { # suite
  local apt=(apt-get -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=/dev/null
    -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD")
  mkdir -p lists/partial
  echo "deb-src http://deb.debian.org/debian $1 main" >sources.list
  "${apt[@]}" update
  "${apt[@]}" source sqlite3
  sh sqlite3-*/configure --enable-update-limit --disable-tcl
  make sqlite3.c
  clang-19 -O1 -g1 -fsanitize=address,undefined -fno-sanitize=function -fPIC -shared "${options[@]}" sqlite3.c -lm \
    -Wl,-soname,libsqlite3.so.0 -o libsqlite3.so.0
}

check() { # suite, first seed
  local folder=$build/sqlite-$1
  if [[ ! -e $folder/libsqlite3.so.0 ]]; then
    rm -rf "$folder"
    mkdir -p "$folder"
    cd "$folder"
    echo "Building the SQLite of $1; see $folder/build.log"
    build_sqlite "$1" >build.log 2>&1
  fi
  export LD_LIBRARY_PATH=$folder UBSAN_OPTIONS="halt_on_error=1 print_stacktrace=1"
  [[ "$(ldd "$build/test-bin/scout_test")" == *"=> $folder/"* ]] || { echo "the test loads another SQLite"; exit 1; }
  SCOUT_FIRST_SEED=$2 SCOUT_SEEDS=$seeds "$build/test-bin/scout_test" --gtest_brief=1 \
    --gtest_filter='*SameResults*:ScoutLimitTest.*'
}

cmake --preset asan -DSEXTANT_BUILD_TESTS=ON -DSEXTANT_BUILD_BENCH=OFF >/dev/null
ninja -C "$build" -j "${JOBS:-$(nproc)}" scout_test
checks=()
for index in 0 1; do
  check "${suites[index]}" $((first + index * seeds)) &
  checks+=($!)
done
status=0
for each in "${checks[@]}"; do wait "$each" || status=1; done
exit "$status"
