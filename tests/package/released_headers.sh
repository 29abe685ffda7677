#!/usr/bin/env bash
# Checks that programs written against the headers of a release compile with the installed ones.
#
#   released_headers.sh CHECKOUT INCLUDE_DIR    INCLUDE_DIR holds the installed folder sextant/
set -euo pipefail
checkout="$1" installed="$2"
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
compile() { c++ -std=c++20 -fsyntax-only -I"$1/sextant" "${@:2}"; }

# released_client.cc names the first installed headers, and released_client_COMMIT.cc what a later release has added.
programs="$checkout/tests/package/released_client"
compile "$installed" "$programs"*.cc
for archive in "$checkout"/../shared/releases/*/headers.tar.zst; do
  [[ -e "$archive" ]] || { echo "released_headers: skipped, there is no release beside the checkout"; break; }
  rm -rf "$folder/sextant"
  tar -C "$folder" -xf "$archive"
  program="${programs}_$(basename "$(dirname "$archive")").cc"
  [[ -e "$program" ]] || program="$programs.cc"
  compile "$folder" "$program" # it uses nothing that the release did not have
  for header in $(cd "$folder" && find sextant -type f); do
    [[ -e "$installed/$header" ]] || { echo "$header of $archive is no longer installed" >&2 && exit 1; }
  done
  echo "released_headers: compatible with $archive"
done
