#!/usr/bin/env bash
# Runs unit tests and two fault scenarios under sanitizers (docs/design/testing.md, "Sanitizers").
#
#   run.sh PROGRAMS PRESET...      PROGRAMS has the ordinary `sextant`, which drives the instrumented servers
#
# CHECKS=stores,volumes builds and runs only these groups of checks.
#
# A scenario survives a server that a sanitizer has ended. So every process writes its reports to a file, and any such
# file fails the run.
set -euo pipefail
shopt -s nullglob
sextant=$(realpath "$1/sextant")
shift
cd "$(dirname "$0")/../.."

# Each group is a part of `make test-release`. Under TSan, rocksdb_store_test and embedded_test take longest by far, so
# they are in different groups, and neither waits for the build of the servers.
declare -A groups=(
  [stores]="store_test rocksdb_store_test"
  [volumes]="embedded_test pages_test"
  [servers]="journal_test storage_node_test storage_service_test channel_test rpc_channel_test client_session_test
             failover az-outage"
)
unit_tests=() scenarios=() servers=()
chosen=${CHECKS:-${!groups[*]}}
for group in ${chosen//,/ }; do
  if [[ ! -v groups[$group] ]]; then
    echo "There is no group of checks '$group'. The groups are: ${!groups[*]}" >&2
    exit 2
  fi
  for name in ${groups[$group]}; do
    if [[ $name == *_test ]]; then
      unit_tests+=("$name")
    else
      scenarios+=("$name")
      servers=(sextant-storage-node sextant-compute-node)
    fi
  done
done
declare -A planted=([asan]="use-after-free overflow" [tsan]=race)

# Runs a command, and leaves its output and the reports of all its processes in the folder $results/NAME.
is_clean() { # name, command
  local folder=$results/$1 status=0
  rm -rf "$folder"
  mkdir -p "$folder"
  local log="log_path='$folder/report'"
  ASAN_OPTIONS="${ASAN_OPTIONS:-} $log" UBSAN_OPTIONS="print_stacktrace=1 $log" TSAN_OPTIONS="${TSAN_OPTIONS:-} $log" \
    "${@:2}" >"$folder/output" 2>&1 || status=$?
  reports=("$folder"/report.*)
  ((status == 0 && ${#reports[@]} == 0))
}

check() { # name, command
  local began=$SECONDS
  if is_clean "$@"; then
    echo "$preset: $1 passed in $((SECONDS - began)) s"
  else
    tail -n 20 "$results/$1/output"
    head -q -n 60 /dev/null "${reports[@]}"
    failed+=("$results/$1")
  fi
}

failed=()
for preset in "$@"; do
  build=$PWD/build/$preset
  results=$build/results
  cmake --preset "$preset" -DSEXTANT_BUILD_TESTS=ON -DSEXTANT_BUILD_BENCH=OFF >/dev/null
  ninja -C "$build" -j "$(deploy/build-jobs.sh)" planted_bugs "${servers[@]}" "${unit_tests[@]}"

  for bug in ${planted[$preset]}; do
    if is_clean "planted-$bug" "$build/test-bin/planted_bugs" "$bug" || ((${#reports[@]} == 0)); then
      echo "FAILED: $preset has not reported the planted $bug, so it would miss others too. See $results/planted-$bug."
      exit 1
    fi
    echo "$preset: the planted $bug is reported"
  done
  for test in "${unit_tests[@]}"; do
    check "$test" "$build/test-bin/$test" --gtest_brief=1
  done
  for scenario in "${scenarios[@]}"; do
    SEXTANT_BIN_DIR=$build/bin check "$scenario" "$sextant" fault run "$scenario" --dir "$results/$scenario/run"
  done
done

if ((${#failed[@]} > 0)); then
  printf 'FAILED: see %s\n' "${failed[@]}"
  exit 1
fi
echo "PASSED: no sanitizer has reported anything"
