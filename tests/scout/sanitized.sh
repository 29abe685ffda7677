#!/usr/bin/env bash
# Runs drawn statements under ASan with UBSan, from fresh seeds, on a SQLite that is instrumented too: that of this
# Debian, or that of Debian's unstable release.
#
#   sanitized.sh stable|unstable [STATEMENTS]      50,000 by default; SCOUT_FIRST_SEED repeats a run
set -euo pipefail
cd "$(dirname "$0")/../.."
case ${1:-} in
  stable) suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release) ;;
  unstable) suite=sid ;;
  *) echo "usage: sanitized.sh stable|unstable [STATEMENTS]" >&2 && exit 2 ;;
esac
jobs=$(deploy/build-jobs.sh)
statements_per_seed=250
seeds_per_job=$(((${2:-50000} - 1) / (statements_per_seed * jobs) + 1))
first=${SCOUT_FIRST_SEED:-$((RANDOM * 1000))}
build=$PWD/build/asan
folder=$build/sqlite-$suite
# Without lookaside and bulk memory, each allocation has bounds of its own.
options=(-DSQLITE_ENABLE_{COLUMN_METADATA,DBSTAT_VTAB,FTS5,MATH_FUNCTIONS,PREUPDATE_HOOK,RTREE,SESSION}
  -DSQLITE_ENABLE_UPDATE_DELETE_LIMIT -DSQLITE_OMIT_LOOKASIDE -DSQLITE_DEFAULT_PCACHE_INITSZ=0)

# The lists of sources stay in the folder, so the system's own are unchanged.
build_sqlite() {
  local apt=(apt-get -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=/dev/null
    -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD")
  mkdir -p lists/partial
  echo "deb-src http://deb.debian.org/debian $suite main" >sources.list
  "${apt[@]}" update
  "${apt[@]}" source sqlite3
  sh sqlite3-*/configure --enable-update-limit --disable-tcl
  make sqlite3.c
  clang-22 -O1 -g1 -fsanitize=address,undefined -fno-sanitize=function -fPIC -shared "${options[@]}" sqlite3.c -lm \
    -Wl,-soname,libsqlite3.so.0 -o libsqlite3.so.0
}

cmake --preset asan -DSEXTANT_BUILD_TESTS=ON -DSEXTANT_BUILD_BENCH=OFF >/dev/null
ninja -C "$build" -j "$jobs" scout_test
if [[ ! -e $folder/libsqlite3.so.0 ]]; then
  rm -rf "$folder"
  mkdir -p "$folder"
  echo "Building the SQLite of $suite; see $folder/build.log"
  (cd "$folder" && build_sqlite) >"$folder/build.log" 2>&1
fi

export LD_LIBRARY_PATH=$folder UBSAN_OPTIONS="halt_on_error=1 print_stacktrace=1"
[[ "$(ldd "$build/test-bin/scout_test")" == *"=> $folder/"* ]] || { echo "the test loads another SQLite"; exit 1; }
checks=()
for ((job = 0; job < jobs; job++)); do
  SCOUT_FIRST_SEED=$((first + job * seeds_per_job)) SCOUT_SEEDS=$seeds_per_job "$build/test-bin/scout_test" \
    --gtest_brief=1 --gtest_filter='*SameResults*:ScoutLimitTest.*' &
  checks+=($!)
done
status=0
for each in "${checks[@]}"; do wait "$each" || status=1; done
exit "$status"
