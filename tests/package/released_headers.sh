#!/usr/bin/env bash
# Checks that programs written against the headers of a release compile with the installed ones.
#
#   released_headers.sh CHECKOUT INCLUDE_DIR    INCLUDE_DIR holds the installed folder sextant/
set -euo pipefail
checkout="$1" installed="$2"
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
compiles_with() { c++ -std=c++20 -fsyntax-only -I"$1/sextant" "$checkout/tests/package/released_client.cc"; }

compiles_with "$installed"
for archive in "$checkout"/../shared/releases/*/headers.tar.zst; do
  [[ -e "$archive" ]] || { echo "released_headers: no release beside the checkout, comparison skipped"; break; }
  rm -rf "$folder/sextant"
  tar -C "$folder" -xf "$archive"
  compiles_with "$folder" # the program uses nothing that the release did not have
  for header in $(cd "$folder" && find sextant -type f); do
    [[ -e "$installed/$header" ]] || { echo "$header of $archive is no longer installed" >&2 && exit 1; }
  done
  echo "released_headers: compatible with $archive"
done
