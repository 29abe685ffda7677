#!/usr/bin/env bash
# Brings deploy/docker-compose.yml up as a project of its own, and uses it as the README and the manual say: zones fail under load,
# a mariadb shell outlives the writer, the archive is restored, a zone grows, and the database is split. Then it empties
# the volumes, adopts the stored ones of release 0.3.0, upgrades the previous release, and runs binlog mode. Needs the image
# sextant:local (make image). SEXTANT_RELEASES is the absolute path of the releases (default: build/releases). Non-zero on
# any surprise.
set -euo pipefail
cd "$(dirname "$0")"

export COMPOSE_PROJECT_NAME="sextanttest$$" SEXTANT_PORT=0 SEXTANT_METRICS_PORT=0 \
  SEXTANT_READER_1_PORT=0 SEXTANT_READER_2_PORT=0 SEXTANT_SOURCE_PORT=0 SEXTANT_MYSQL_PORT=0 SEXTANT_HTTP_PORT=0
image=${SEXTANT_IMAGE:-sextant:local}
releases=${SEXTANT_RELEASES:-${PWD%/*}/build/releases}
if docker compose version >/dev/null 2>&1; then compose=(docker compose); else compose=(docker-compose); fi
compose() { "${compose[@]}" -f docker-compose.yml -f "$settings" "$@"; }

scratch=$(mktemp -d)
log=$scratch/log authority=$scratch/ca.pem settings=$scratch/settings.yml
# It applies to the next network that is created. An internal one publishes no port. No container asks an outside name
# server, and a slow machine may pause for as long as `await` waits.
set_internal() { # true or false
  {
    if "$1"; then echo "networks: {region: {internal: true}}"; fi
    echo "services:"
    echo "  edge: {dns: 127.0.0.1, environment: {SEXTANT_MAX_PAUSE_S: 120}}"
    printf '  %s: {dns: 127.0.0.1}\n' az1 az2 az3 init grpc source replica-1 replica-2
  } >"$settings"
}
set_internal true
take_down() { compose --profile binlog down -v --remove-orphans --timeout 0 >/dev/null 2>&1; }
clean_up() {
  local code=$?
  trap - EXIT
  if ((code != 0)); then
    compose ps || true
    compose logs --tail 20 || true
    sextant node list || true
  fi
  take_down || true
  docker image rm "$COMPOSE_PROJECT_NAME" >/dev/null 2>&1 || true
  rm -rf "$scratch"
  ((code == 0)) && echo "compose-test: passed" || echo "compose-test: FAILED" >&2
  exit "$code"
}
trap clean_up EXIT
trap 'exit 130' INT TERM

say() { echo "--- $* ($SECONDS s)"; }
fail() { echo "compose-test: $*" >&2; exit 1; }
quietly() { "$@" >"$log" 2>&1 || { cat "$log"; return 1; }; }
expect() { # what, wanted, got
  [[ "$2" == "$3" ]] || fail "$1: wanted '$2', got '$3'"
  echo "$1: $3"
}
await() { # what, command
  local deadline=$((SECONDS + 120))
  until "${@:2}" >"$log" 2>&1; do
    ((SECONDS < deadline)) || { cat "$log"; fail "no $1 after 120 s"; }
    sleep 1
  done
}
last() { tail -n 1 | tr -d '\r"'; }
# The engine's own command starts much faster than Compose.
container() { # service
  docker ps -aq --filter "label=com.docker.compose.project=$COMPOSE_PROJECT_NAME" --filter "label=com.docker.compose.service=$1"
}
port() { docker port "$(container "$1")" "$2"; }
inside() { docker exec "$(container "$1")" "${@:2}"; }
sextant() { inside edge sextant "$@"; }
sql() { sextant sql --connect-timeout-ms 30000 --mode csv "${@:2}" -e "$1"; }
prints() { [[ "$("${@:2}" | last)" == "$1" ]]; }
rows='SELECT group_concat(id) FROM (SELECT id FROM t ORDER BY id)'
up() { quietly compose up -d --no-build --remove-orphans "$@"; }
has_six() { sextant cluster status | grep "6 of 6 segments"; }
nodes_of_main() { sextant node list | awk -v role="$1" '$3 == role && $4 == "main" && $5 == "serving" {print $1, $2}'; }
# A node that has answered its agent late is missing from one list, so these two are for `await`.
find_writer() { read -r writer zone < <(nodes_of_main writer); }
find_reader() { read -r reader _ < <(nodes_of_main reader); }
open_node() { sextant cluster status | awk '$2 == "open" {print $1}'; }
has_all_nodes() {
  has_six && sextant node list | awk '$4 == "main" && $5 == "serving" {n[$3]++} END {exit n["writer"] != 1 || n["reader"] != 2}'
}
has_machines() { (($(sextant node list | awk '$3 == "up"' | wc -l) == $1)); }

# Clients work on the cluster while a zone is taken away and given back. What they were told is checked. The load
# lasts at least until it has committed without the zone, and all copies are complete again.
under_load() { # verb that takes, AZ, verb that gives back, row that is written meanwhile
  : >"$scratch/load" # The job may open the file only after `await` has read the previous load's lines.
  sextant fault load --duration 25 --expect-outage "$2" >"$scratch/load" 2>&1 &
  local load=$!
  await "load" grep 'commits/s' "$scratch/load"
  ./az.sh "$1" "$2"
  await "commit without $2" sql "INSERT OR IGNORE INTO t VALUES ($4, 'without $2')"
  await "load without $2" grep "^$2 may return" "$scratch/load"
  ./az.sh "$3" "$2"
  wait "$load" || { cat "$scratch/load"; exit 1; }
  tail -n 3 "$scratch/load"
  await "whole cluster" has_all_nodes
}
mariadb_shell() {
  local address
  address=$(port edge 3306)
  MYSQL_PWD=${login#app:} mariadb --no-defaults --host 127.0.0.1 --port "${address##*:}" --user app \
    --ssl-ca "$authority" --ssl-verify-server-cert --skip-column-names "$@" "${database:-main}"
}
# Gives statements to the mariadb shell until the last one prints what is wanted. An error ends no session.
in_shell() { # statements, wanted
  local deadline=$((SECONDS + 60)) line got=""
  until [[ "$got" == "$2" ]]; do
    ((SECONDS < deadline)) || fail "$1: wanted '$2', got '$got'"
    printf '%s;\nsystem echo done\n' "$1" >&"${MARIADB[1]}"
    got=""
    while read -r -t 60 line <&"${MARIADB[0]}" && [[ "$line" != "done" ]]; do got=$line; done
  done
  echo "mariadb: $got"
}
https() { # path, password, body; prints the answer's body, and then its status
  python3 - "$(port edge 8080)" "$authority" "$@" <<'PYTHON'
import http.client, ssl, sys
address, authority, path, token, *body = sys.argv[1:]
edge = http.client.HTTPSConnection(address, timeout=60, context=ssl.create_default_context(cafile=authority))
edge.request("POST" if body else "GET", path, body[0] if body else None, {"Authorization": "Bearer " + token})
answer = edge.getresponse()
print(answer.read().decode(), answer.status, sep="\n")
PYTHON
}
field() { sed '$d' | python3 -c "import json, sys; print(json.load(sys.stdin)$1)"; }
by_http() { # a query for one value; at the writer, which has what the shell wrote
  local request='{"type":"execute","stmt":{"sql":"%s"}}'
  # shellcheck disable=SC2059
  https /v2/pipeline "${login#app:}" "$(printf "{\"requests\":[$request,$request,$request]}" "BEGIN IMMEDIATE" "$1" COMMIT)" |
    field '["results"][1]["response"]["result"]["rows"][0][0]["value"]'
}
writer_in_console() { https /console/status "${login#app:}" | field '["cluster"]["writer"]["name"]'; }
console_shows_writer() { find_writer && prints "$writer" writer_in_console; }
console_shows_successor() {
  local successor
  successor=$(open_node) && [[ -n "$successor" ]] && prints "$successor" writer_in_console
}
by_grpc() { # address, query; as a program on this host
  docker run --rm --network host -v "$authority:/ca.pem:ro" -e SEXTANT_LOGIN="$login" "$image" \
    sextant sql --connect-timeout-ms 30000 --endpoints "$1" --tls-ca /ca.pem --mode csv -e "$2"
}

# The image is at hand, Compose may be of version 1, and there is no terminal.
follow_readme() (
  # shellcheck disable=SC2317 # the README calls it
  docker() {
    local -x COMPOSE_FILE=$COMPOSE_FILE:$settings
    case "$1 ${2:-}" in
      "compose build") ;;
      "compose exec") command "${compose[@]}" exec -T "${@:3}" ;;
      "compose "*) command "${compose[@]}" "${@:2}" ;;
      *) command docker "$@" ;;
    esac
  }
  mkdir "$scratch/readme" && ln -s "$PWD" "$scratch/readme/deploy"
  commands=$(sed -n '/^\$ export COMPOSE_FILE/,/^```$/s/^\$ //p' ../README.md)
  cd "$scratch/readme"
  eval "$commands"
)

say "the commands of the README"
follow_readme 2>&1 | tee "$scratch/readme.log" | tail -n 8
for line in "six copies" "0 commits failed" "az: kill az2" "  seen from .*az2-a is down.*" \
  "verdict: everything is explained.*" "PASSED: 0 commits lost.*"; do
  grep -qx "$line" "$scratch/readme.log" || fail "the README's commands did not print '$line'"
done
grep -q '"name": *"4 of 6"' "$scratch/readme/sextant-report-1/report.html" || fail "the benchmark's page is not on the host"
grep -q "az2-a is down" "$scratch/readme/sextant-report-2/report.html" || fail "the fault test's page does not show the outage"

say "an interrupted zone test ends its load, starts the zone, and leaves no table"
(cd "$scratch/readme" && exec deploy/report.sh kill az3) >"$scratch/interrupted" 2>&1 &
await "kill of az3" grep "az: kill az3" "$scratch/interrupted"
kill $!
! wait $! || fail "the interrupted test has passed"
expect "loads" 0 "$(docker top "$(container edge)" | grep -c 'fault load')"
expect "az3 runs" true "$(docker inspect -f '{{.State.Running}}' "$(container az3)")"
expect "tables" note "$(sql "SELECT group_concat(name) FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*'" | last)"

say "the same cluster gets a table (${compose[*]})"
inside edge cat /tls/ca.pem >"$authority"
chmod a+r "$authority"
await "whole cluster" has_all_nodes
sql "DROP TABLE note; CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT); INSERT INTO t VALUES (1, 'six')"
expect "rows" 1 "$(sql "$rows" | last)"

say "appends to the log take the append channel"
expect "transport" channel "$(sextant bench log --clients 4 --seconds 1 --warmup 0.2 | awk '$1 == "transport" {print $2}')"

say "zone az1 stops under load, and comes back"
under_load stop az1 start 2
expect "rows" 1,2 "$(sql "$rows" | last)"

say "zone az2 is cut off from the region under load, and comes back"
under_load cut az2 heal 3
expect "rows" 1,2,3 "$(sql "$rows" | last)"

say "zone az3 is killed, after the first two came back"
./az.sh kill az3
await "commit without az3" sql "INSERT OR IGNORE INTO t VALUES (4, 'az1 and az2 hold it')"
./az.sh start az3
await "whole cluster" has_all_nodes

say "a reader is promoted, and the writer reads"
await "writer" find_writer
await "reader" find_reader
old=$writer new=$reader
sextant promote "$new"
await "whole cluster" has_all_nodes
lsn=$(sql "INSERT INTO t VALUES (5, 'by $new')" --show-lsn 2>&1 | sed -n 's/^-- lsn \([0-9]*\).*/\1/p')
is_open() { sextant cluster status | grep "^$1  *open"; }
await "$new as the writer" is_open "$new"
await "rows on what was the writer" prints 1,2,3,4,5 sql "$rows" --node "$old" --min-lsn "$lsn"

say "everything stops and starts in new containers: volumes keep it"
quietly compose down
set_internal false
up
expect "rows" 1,2,3,4,5 "$(sql "$rows" | last)"

say "the console and gRPC answer at the published ports, after a login"
login=$(sextant user add app --role writer 2>/dev/null | last)
await "login at the edge" mariadb_shell -e "SELECT 1" # the edge reads the users every second
await "whole cluster" has_all_nodes
expect "page" 1 "$(https /console "" | grep -c /console/main.js)"
expect "status with a wrong password" 401 "$(https /console/status wrong | last)"
await "writer in the console" console_shows_writer
for published in 7200 7210 7220; do
  expect "rows by $published" 1,2,3,4,5 "$(by_grpc "$(port grpc "$published")" "$rows" | last)"
done

say "one session of the mariadb shell, with TLS and a login, outlives the writer and its zone"
coproc MARIADB { mariadb_shell --skip-reconnect --force --unbuffered; }
in_shell "INSERT IGNORE INTO t VALUES (6, 'by the edge'); SELECT count(*) FROM t" 6
./az.sh kill "$zone"
in_shell "INSERT IGNORE INTO t VALUES (7, 'without $zone'); SELECT count(*) FROM t" 7
expect "rows by HTTP" 7 "$(by_http "SELECT count(*) FROM t")"
echo quit >&"${MARIADB[1]}"
await "new writer in the console" console_shows_successor
./az.sh start "$zone"

say "the archive restores the state of an earlier commit, and the newest"
restored() { # the options of the restore
  sextant backup restore --from /archive --to /tmp/restored.db "$@" >&2 &&
    docker cp "$(container edge):/tmp/restored.db" "$scratch" && inside edge rm /tmp/restored.db &&
    python3 -c 'import sqlite3, sys; print(sqlite3.connect(sys.argv[1]).execute(sys.argv[2]).fetchone()[0])' \
      "$scratch/restored.db" "$rows"
}
await "restore of the newest state" prints 1,2,3,4,5,6,7 restored
expect "rows at LSN $lsn" 1,2,3,4,5 "$(restored --as-of "$lsn" 2>/dev/null)"

say "zone az1 grows to three machines, one of which takes a new reader"
up --scale az1=3
await "six machines" has_machines 6
await "third reader" sextant database scale main --readers 3
has_reader_on_new_machine() { nodes_of_main reader | grep ' az1-[23]$'; }
await "reader on a new machine" has_reader_on_new_machine
count_storage_nodes() { sextant node list | awk '$3 == "storage" && $5 == "serving"' | wc -l; }
await "ten storage nodes" prints 10 count_storage_nodes
expect "rows by gRPC" 1,2,3,4,5,6,7 "$(by_grpc "$(port grpc 7200)" "$rows" | last)"

say "a branch serves through the edge, and leaves its parent alone"
sextant branch create trial --readers 0
expect "rows of the branch" 1,2,3 "$(database=trial mariadb_shell -e "DELETE FROM t WHERE id > 3; $rows")"
expect "rows of its parent" 1,2,3,4,5,6,7 "$(mariadb_shell -e "$rows")"
sextant database drop trial --yes

say "the database is split as in the tutorial for shards, and serves at the same addresses"
sql "CREATE TABLE customers(id INTEGER PRIMARY KEY, name TEXT);
  CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, customer INT NOT NULL REFERENCES customers, total);
  PRAGMA shard_key('customers.id, orders.customer');
  INSERT INTO customers VALUES(7, 'Ada')"
sextant shard split 0
sextant shard list
expect "route" "one key,0," "$(sql "EXPLAIN SHARDS SELECT * FROM orders WHERE customer = 7" | last)"
mariadb_shell -e "INSERT INTO customers SELECT id, v FROM t WHERE id < 7;
  INSERT INTO orders(customer, total) SELECT id, 10 FROM customers; INSERT INTO t VALUES (8, 'on all shards')"
joined="SELECT sum(total) FROM orders JOIN customers ON customers.id = customer"
expect "shards of the customers" "gather,0,1," "$(sql "EXPLAIN SHARDS SELECT * FROM customers WHERE id IN (1, 2, 3, 4, 5, 6, 7)" | last)"
await "total by the edge" prints 70 mariadb_shell -e "$joined" # The edge reads the list of shards every second.
expect "total by gRPC" 70 "$(by_grpc "$(port grpc 7210)" "$joined" | last)"
await "restore of the shards" prints 1,2,3,4,5,6,7,8 restored

say "empty volumes do not become a new database"
quietly compose down --timeout 0
set_internal true
docker volume rm "$COMPOSE_PROJECT_NAME"_{edge,az{1,2,3}{,-a,-b}} >/dev/null
! up >/dev/null || fail "the cluster is up with empty volumes"
docker logs "$(container init)" 2>&1 | grep "disks are mounted" || fail "init does not say why it refuses"
! sql "SELECT 1" 2>/dev/null || fail "there is a database"
take_down

say "the volumes of release 0.3.0 open, with their users and certificates"
set_internal false
fixture=../tests/fixtures/0.3.0-compose.tar.zst mounts=()
for volume in tls az{1,2,3}-{a,b}; do
  quietly docker volume create --label "com.docker.compose.project=$COMPOSE_PROJECT_NAME" \
    --label "com.docker.compose.volume=$volume" "${COMPOSE_PROJECT_NAME}_$volume"
  mounts+=(-v "${COMPOSE_PROJECT_NAME}_$volume:/stored/$volume")
done
zstd -dc "$fixture" | docker run --rm -i --network none --user root "${mounts[@]}" "$image" \
  sh -c 'tar -x -C /stored && chown -R sextant /stored'
login=$(tar -xOf "$fixture" app.login)
tar -xOf "$fixture" tls/ca.pem >"$authority"
up
expect "rows" 1,2 "$(mariadb_shell -e "INSERT INTO t VALUES (2, 'adopted'); $rows")"
await "rows by gRPC" prints 1,2 by_grpc "$(port grpc 7210)" "$rows"
await "whole cluster" has_all_nodes
await "restore of the adopted database" prints 1,2 restored
take_down

read -r commit version < <(tail -n 1 ../tests/fixtures/versions.txt)
say "a cluster of release $version is upgraded zone by zone"
set_internal true
# The image gets the programs of that release where they are at hand, and else keeps the present ones.
printf 'FROM %s\n' "$image" >"$scratch/Dockerfile"
if [[ -e $releases/$commit/bin.tar.zst ]]; then
  mkdir "$scratch/release"
  tar -xf "$releases/$commit/bin.tar.zst" -C "$scratch/release"
  echo "COPY release/ /usr/local/" >>"$scratch/Dockerfile"
fi
quietly docker build -t "$COMPOSE_PROJECT_NAME" "$scratch"
SEXTANT_IMAGE=$COMPOSE_PROJECT_NAME up
await "whole cluster" has_all_nodes
sql "CREATE TABLE t (id INTEGER PRIMARY KEY); INSERT INTO t VALUES (0)"
is_upgraded() { # zone
  sextant node list | awk -v zone="$1" -v old="$version" '$2 == zone && $3 == "up" && $4 != old' | grep . &&
    has_all_nodes
}
for zone in 1 2 3; do
  up --no-deps "az$zone"
  await "upgrade of az$zone" is_upgraded "az$zone"
  await "commit after az$zone" sql "INSERT OR IGNORE INTO t VALUES ($zone)"
done
up
await "rows through the new edge" prints 0,1,2,3 sql "$rows"
take_down

say "binlog mode: a source is killed, a replica takes over, the source returns as a replica"
on() { inside "$1" sextant sql --endpoints "$1:7200" --node "$1" --mode csv -e "$2"; }
quietly compose --profile binlog up -d --no-build source replica-1 replica-2
for node in source replica-1 replica-2; do await "$node" inside "$node" sextant ping 127.0.0.1:7200; done
on source "CREATE TABLE t (id INTEGER PRIMARY KEY); INSERT INTO t VALUES (1)"
quietly docker kill "$(container source)"
# The one that holds less refuses.
new=replica-1
inside replica-1 sextant promote replica-1 --endpoints replica-1:7200 || {
  new=replica-2
  inside replica-2 sextant promote replica-2 --endpoints replica-2:7200
}
await "answer of $new" on "$new" "SELECT 1"
on "$new" "INSERT INTO t VALUES (2)"
quietly docker start "$(container source)"
await "replication to the old source" prints 1,2 on source "$rows"
say "the old source follows $new"
