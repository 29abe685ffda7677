#!/usr/bin/env bash
# Checks that programs written against the headers of a release compile with the installed ones.
#
#   released_headers.sh CHECKOUT INCLUDE_DIR    INCLUDE_DIR holds the installed folder sextant/
set -euo pipefail
checkout=$(realpath "$1") installed="$2"
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
# The compiler's cache serves only a call with one source, and without the name of a temporary folder.
compile() { (cd "$1" && c++ -std=c++20 -Isextant -c "$2" -o "$folder/program.o"); }

# released_client.cc names the first installed headers, and released_client_VERSION.cc what a later release has added.
programs="$checkout/tests/package/released_client"
for program in "$programs"*.cc; do compile "$installed" "$program"; done
list=$(PYTHONPATH="$checkout/tests" python3 -B -m harness.releases)
mapfile -t releases <<<"$list"
for release in "${releases[@]}"; do
  [[ -e "$release" ]] || echo "released_headers: skipped, no release at $release; run \`make releases\`"
  archive="$release/headers.tar.zst"
  [[ -e "$archive" ]] || continue # the first release installed no headers
  rm -rf "$folder/sextant"
  tar -C "$folder" -xf "$archive"
  version=$(sed -n "s/^$(basename "$release") //p" "$checkout/tests/fixtures/versions.txt")
  program="${programs}_${version//./_}.cc"
  [[ -e "$program" ]] || program="$programs.cc"
  compile "$folder" "$program" # it uses nothing that the release did not have
  for header in $(cd "$folder" && find sextant -type f); do
    [[ -e "$installed/$header" ]] || { echo "$header of $archive is no longer installed" >&2 && exit 1; }
  done
  echo "released_headers: compatible with $archive"
done
