#!/usr/bin/env bash
# Checks that a program written against the headers of the previous release compiles with the installed ones.
#
#   released_headers.sh CHECKOUT INCLUDE_DIR    INCLUDE_DIR holds the installed folder sextant/
set -euo pipefail
checkout=$(realpath "$1") installed="$2"
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
# The compiler's cache serves only a call with one source, and without the name of a temporary folder.
compile() { (cd "$1" && c++ -std=c++20 -Isextant -c "$2" -o "$folder/program.o"); }

program="$checkout/tests/package/released_client.cc"
compile "$installed" "$program"
release=$(PYTHONPATH="$checkout/tests" python3 -B -m harness.releases)
[[ -e "$release" ]] || { echo "released_headers: skipped, no release at $release; run \`make releases\`" && exit; }
archive="$release/headers.tar.zst"
tar -C "$folder" -xf "$archive"
compile "$folder" "$program" # It uses nothing that the release did not have.
# No page of the manual has these paths. They only forwarded to headers that have moved.
rm -rf "$folder"/sextant/common/{changes,sql}
for header in $(cd "$folder" && find sextant -type f); do
  [[ -e "$installed/$header" ]] || { echo "$header of $archive is no longer installed" >&2 && exit 1; }
done
echo "released_headers: compatible with $archive"
