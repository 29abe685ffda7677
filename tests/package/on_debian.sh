#!/usr/bin/env bash
# What an operator does with the packages on a new host, and then a programmer. Runs as root in the container of
# deploy/package-test.sh, with the checkout in /src. Its argument is the folder of the programmer's GCC and CMake.
set -euo pipefail

say() { echo "--- $*"; }
fail() { echo "on_debian: $*" >&2; exit 1; }
sql() { sextant sql --connect-timeout-ms 30000 --endpoints 127.0.0.1:7200 --mode csv -e "$1"; }
expect() { # what, wanted, got
  [[ "$2" == "$3" ]] || fail "$1: wanted '$2', got '$3'"
  echo "$1: $3"
}
running() { systemctl list-units 'sextant*' --state=active --no-legend | wc -l; }
trap 'journalctl --no-pager -n 40 >&2' ERR
until systemctl is-system-running --wait >/dev/null 2>&1 || [[ "$(systemctl is-system-running 2>/dev/null)" == degraded ]]; do sleep 0.1; done

say "nothing runs before it is told what it is"
units=(/usr/lib/systemd/system/sextant*.service)
expect "units" 7 "${#units[@]}"
expect "complaints about them" "" "$(systemd-analyze verify "${units[@]}" 2>&1 | grep sextant || true)"
expect "services" 0 "$(running)"
! systemctl start sextant-storage-node 2>/dev/null || fail "a storage node without a name runs"
# The journal may store the message after the service has ended.
deadline=$((SECONDS + 60))
until journalctl --no-pager -u sextant-storage-node | grep "node-name is required"; do
  ((SECONDS < deadline)) || fail "it does not say why"
  sleep 0.2
done

say "six storage nodes and a writer, from the samples"
cd /etc/sextant
sample=$(sed -e 's/^#  - /  - /' -e 's/^# insecure: false/insecure: true/' storage-node.yaml)
for name in az1-a az1-b az2-a az2-b az3-a az3-b; do
  file=$name unit=sextant-storage-node@$name
  [[ $name == az1-a ]] && file=storage-node unit=sextant-storage-node
  address=$(getent hosts "$name" | cut -d' ' -f1)
  sed -e "s/^node-name:/& $name/" -e "s/^zone:/& ${name%-?}/" -e "s/storage-node$/$name/" \
    -e "s/0\.0\.0\.0/$address/" <<<"$sample" >"$file.yaml"
  systemctl enable --now --quiet "$unit"
done
sed -i -e 's/^node-name:/& writer/' -e '/ - .*@az/s/^#//' -e 's/^# \(create-volume: true\)/\1/' \
  -e 's/^# insecure: false/insecure: true/' compute-node.yaml
systemctl enable --now --quiet sextant-compute-node
systemctl show -p StatusText --value sextant-compute-node
sql "CREATE TABLE account (id INTEGER PRIMARY KEY, cents INTEGER); INSERT INTO account VALUES (7, 500)"

say "programs with the client library"
mkdir /tmp/client
cd /tmp/client
PATH="$1:$PATH" /src/tests/package/use_client.sh /src /usr
for way in by-*; do expect "$way" OK "$("./$way" 127.0.0.1:7200)"; done
expect "cents" 300 "$(sql 'SELECT cents FROM account' | tail -n 1 | tr -d '\r')"
expect "the same, in sqlite3" 300 \
  "$(sqlite3 :memory: '.load sextant' '.open file:127.0.0.1:7200?vfs=sextant' 'SELECT cents FROM account')"

say "the Python package and the .proto files, with a local cluster"
endpoint=$(sextant cluster up --dir raw --engine raw --readers 0 --output json | sed -nE 's/^  "endpoint": "(.*)",$/\1/p')
SEXTANT_ENDPOINTS="$endpoint" /src/tests/package/use_python.sh /src /usr
sextant cluster down --dir raw
dpkg --purge python3-sextant >/dev/null
[[ ! -e /usr/lib/python3/dist-packages/sextant ]] || fail "the Python package has left its folder"

say "an upgrade leaves nodes and settings alone; without the package the data stays"
nodes() { systemctl show -p MainPID --value sextant-storage-node sextant-compute-node | xargs; }
before=$(nodes)
dpkg -i /packages/sextant-server*.deb >/dev/null
expect "nodes" "$before" "$(nodes)"
dpkg --purge sextant-server 2>&1 | grep kept
expect "services" 0 "$(running)"
expect "folders of data" 6 "$(find /var/lib/sextant -mindepth 1 -maxdepth 1 | wc -l)"
