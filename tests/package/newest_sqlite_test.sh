#!/usr/bin/env bash
# Runs the tests of isolation with conda-forge's SQLite. Isolation rests on SQLite's compiled programs and hooks, which
# differ between its builds.
#
#   newest_sqlite_test.sh BUILD      the library stays in that folder, so each fresh build gets the newest one
set -euo pipefail
build=$(realpath "$1")
prefix=$build/newest-sqlite tests=$build/test-bin/concurrent_test

command -v micromamba >/dev/null || { echo "newest_sqlite: skipped, micromamba is not installed"; exit 0; }
if [[ ! -e "$prefix/installed" ]]; then
  rm -rf "$prefix"
  micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge libsqlite
  touch "$prefix/installed"
fi
basename "$prefix"/conda-meta/libsqlite-*.json .json
export LD_LIBRARY_PATH=$prefix/lib
[[ "$(ldd "$tests")" == *"=> $prefix/lib/libsqlite3.so"* ]] || { echo "the tests do not load that SQLite" >&2; exit 1; }
# That build has no UPDATE ... ORDER BY.
"$tests" --gtest_brief=1 --gtest_filter='-*.AnOrderedUpdate*:*.AnUpdateObeysItsOrder/*'
