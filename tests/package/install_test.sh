#!/usr/bin/env bash
# `cmake --install` into a folder of its own: the programs run there, and other projects link the client library,
# installed or fetched, and change a row of a cluster. The Python package writes a record log.
#
#   install_test.sh CHECKOUT BUILD
set -euo pipefail
checkout="$1" build="$2"
folder=$(mktemp -d)
clean_up() {
  for cluster in data raw; do
    "$folder/prefix/bin/sextant" cluster down --grace-ms 0 --dir "$folder/$cluster" >/dev/null 2>&1 || true
  done
  rm -rf "$folder"
}
trap clean_up EXIT
cd "$folder"
cmake --install "$build" --prefix "$folder/prefix" >install.log || { cat install.log; exit 1; }
for program in sextant sextant-storage-node sextant-compute-node sextant-edge-node; do
  "prefix/bin/$program" --version
done

export CCACHE_BASEDIR="$folder" CCACHE_NOHASHDIR=1 # the same objects serve the next run, in another folder
PATH="/usr/lib/ccache:$PATH"
fetched=()
if git -C "$checkout" rev-parse HEAD >/dev/null 2>&1; then
  fetched=("file://$checkout")
else
  echo "FetchContent: skipped, the sources have come without their history"
fi
"$checkout/tests/package/use_client.sh" "$checkout" "$folder/prefix" "${fetched[@]}"
"$checkout/tests/package/released_headers.sh" "$checkout" "$folder/prefix/include"

sql() { prefix/bin/sextant sql --dir data --connect-timeout-ms 60000 --mode csv -e "$1"; }
endpoint=$(prefix/bin/sextant cluster up --dir data --readers 0 --output json | sed -nE 's/^  "endpoint": "(.*)",$/\1/p')
sql "CREATE TABLE account (id INTEGER PRIMARY KEY, cents INTEGER); INSERT INTO account VALUES (7, 500)"
cents=500
for way in by-*; do
  said=$("./$way" "$endpoint")
  echo "$way: $said"
  [[ "$said" == OK ]]
  cents=$((cents - 100))
done
left=$(sql 'SELECT cents FROM account' | tail -n 1 | tr -d '\r')
echo "cents: $left, wanted $cents"
[[ "$left" == "$cents" ]]

endpoint=$(prefix/bin/sextant cluster up --dir raw --engine raw --readers 0 --output json | sed -nE 's/^  "endpoint": "(.*)",$/\1/p')
SEXTANT_ENDPOINTS="$endpoint" "$checkout/tests/package/use_python.sh" "$checkout" "$folder/prefix"
[[ "$(./logs-by-pkg-config "$endpoint")" == "OK" ]]
[[ "$(prefix/bin/sextant log read orders --dir raw --from 3 | xargs)" == "one two three" ]]
