#!/usr/bin/env bash
# What an operator does with the packages on three machines: a cluster with TLS, a crashed agent, an upgrade, a reboot.
#
#   three_machines.sh CONTAINER CONTAINER CONTAINER      of deploy/package-test.sh, with the host names m1, m2 and m3
set -euo pipefail

containers=("$@")
say() { echo "--- $*"; }
fail() { echo "three_machines: $*" >&2; exit 1; }
expect() { # what, wanted, got
  [[ "$2" == "$3" ]] || fail "$1: wanted '$2', got '$3'"
  echo "$1: $3"
}
await() { # what, command
  local deadline=$((SECONDS + 120))
  until "${@:2}" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || fail "no $1 after 120 s"
    sleep 0.3
  done
}
on() { docker exec -i -w /root "${containers[$1 - 1]}" "${@:2}"; } # number of the machine, command
sextant() { on 1 sextant "$@"; }
sql() { sextant sql --connect-timeout-ms 30000 --mode csv -e "$1" | tail -n 1 | tr -d '\r'; }
service() { on "$1" systemctl show -p "$2" --value sextant; }
servers() { on "$1" pgrep -f '^/usr/bin/sextant-' | xargs || true; }
has_booted() { [[ "$(on "$1" systemctl is-system-running)" =~ running|degraded ]]; }
is_whole() { # six storage nodes, three edges, and three compute nodes for each of main and the catalog
  (($(sextant node list | grep -c ' serving ') == 15)) && sextant cluster status | grep "6 of 6 segments"
}
add_disk() { # for m3-a, with the owner of a new file system. It is not mounted again at a boot.
  on 3 mkdir -p /disk/lost+found /var/lib/sextant/m3-a
  on 3 mount --bind /disk /var/lib/sextant/m3-a
}
misses_disk() { sextant node list | grep "m3-a: its disk is not mounted"; }
trap '(($? == 0)) || for m in 1 2 3; do on $m journalctl --no-pager -n 20 -u sextant >&2; done' EXIT

say "three agents make a cluster with TLS"
token=$(sextant token create --folder tls)
for m in 1 2 3; do
  await "systemd on m$m" has_booted $m
  ((m != 3)) || add_disk
  on 1 cat "$token" </dev/null | on $m sextant start --service --join m1,m2,m3 --zone "zone$m" --token-file -
done
sextant cluster init --join m1,m2,m3 --folder tls
sql "CREATE TABLE account (id INTEGER PRIMARY KEY, cents INTEGER); INSERT INTO account VALUES (7, 500)"
expect "owner of the servers" sextant "$(on 2 ps -o user= -p "$(servers 2)" | sort -u)"
login=$(sextant user add app --role writer 2>/dev/null | tail -n 1)
await "console at the edge of m2" on 1 curl --fail --cacert tls/ca.pem --user "$login" https://m2:8080/console/status

say "the servers outlive a crashed agent, and the next one restarts a crashed server"
before=$(servers 2) agent=$(service 2 MainPID)
on 2 systemctl kill --kill-whom=main --signal=KILL sextant
has_new_agent() { [[ "$(service 2 ActiveState)" == active && "$(service 2 MainPID)" != "$agent" ]]; }
await "new agent" has_new_agent
sextant node restart m2-a
expect "servers that ran on" 4 "$(tr ' ' '\n' <<<"$before $(servers 2)" | sort | uniq -d | wc -l)"
on 2 kill -KILL "$(on 2 pgrep -f -- '--node-name m2-b')"
await "new storage node" on 2 pgrep -f -- '--node-name m2-b'
await "whole cluster" is_whole

say "new packages leave the servers alone until the cluster is upgraded"
before=$(servers 3) agent=$(service 3 MainPID)
for m in 1 2 3; do on $m sh -c 'dpkg -i /packages/sextant*.deb' >/dev/null; done
expect "servers" "$before" "$(servers 3)"
sextant cluster upgrade
expect "servers that ran on" 0 "$(tr ' ' '\n' <<<"$before $(servers 3)" | sort | uniq -d | wc -l)"
expect "the agent's process" "$agent" "$(service 3 MainPID)"
expect "its program" /usr/bin/sextant "$(on 3 setpriv --reuid sextant --regid sextant --clear-groups readlink "/proc/$agent/exe")"

say "a stopped service leaves no server, and a reboot starts it"
on 3 systemctl stop sextant
expect "result" success "$(service 3 Result)"
expect "servers" "" "$(servers 3)"
await "commit without m3" sql "UPDATE account SET cents = 300"
docker restart "${containers[2]}" >/dev/null
await "agent after the reboot" on 3 systemctl is-active sextant
await "warning of the missing disk" misses_disk
expect "files under its mount point" "" "$(on 3 ls /var/lib/sextant/m3-a)"
add_disk
await "whole cluster" is_whole
expect "cents" 300 "$(sql 'SELECT cents FROM account')"

say "wrong settings are not tried again; without the package the data stays"
on 3 sed -i 's/zone3/zone4/' /etc/sextant/agent.yaml
! on 3 systemctl restart sextant 2>/dev/null || fail "an agent runs in the wrong zone"
expect "state" failed "$(service 3 ActiveState)"
on 2 dpkg --purge sextant-server 2>&1 | grep kept
expect "servers" "" "$(servers 2)"
on 2 test -e /var/lib/sextant/m2-a/SEXTANT -a ! -e /etc/sextant/agent.yaml
