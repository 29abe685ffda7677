#!/usr/bin/env bash
# MariaDB, semi-synchronous, with five replicas; it can wait for one acknowledgement and no more.
#   mariadb.sh start DIR HOST PORT   prints "HOST PORT" of the source; the replicas use PORT+1 to PORT+5
#   mariadb.sh stop DIR
# With REPLICAS=0 the source runs alone, and with BINLOG=0 too it writes no binlog.
stop_signal=TERM
source "$(dirname "$0")/common.sh"
need mariadbd mariadb-install-db mariadb
make_folder "$dir"
replicas="${REPLICAS:-5}"
binlog=--log-bin=binlog
if [[ "${BINLOG:-1}" == 0 ]]; then binlog=--skip-log-bin; fi

run_server() {  # NUMBER
  local data="$dir/node$1"
  launch "$data.log" mariadbd --no-defaults --datadir="$data" --port=$((port + $1)) --bind-address="$host" \
    --socket="$data.sock" --pid-file="$data.pid" --server-id=$(($1 + 1)) --max-connections=300 \
    --innodb-buffer-pool-size=256M --innodb-log-file-size=512M --innodb-flush-log-at-trx-commit=1 \
    "$binlog" --sync-binlog=1 --binlog-format=ROW --relay-log=relay --skip-name-resolve \
    --rpl-semi-sync-master-enabled=$((replicas > 0)) --rpl-semi-sync-master-wait-point=AFTER_SYNC \
    --rpl-semi-sync-master-timeout=600000 --rpl-semi-sync-slave-enabled=ON
}
sql() { mariadb --no-defaults -h "$host" -P $((port + $1)) -u root -N -e "$2"; }

# All begin with the same, empty data.
"${user[@]}" mariadb-install-db --no-defaults --datadir="$dir/node0" --auth-root-authentication-method=normal \
  --skip-test-db >"$dir/install.log" 2>&1
for i in $(seq "$replicas"); do "${user[@]}" cp -r "$dir/node0" "$dir/node$i"; done
for i in $(seq 0 "$replicas"); do run_server "$i"; done
for i in $(seq 0 "$replicas"); do await "mariadb on port $((port + i))" sql "$i" 'select 1'; done
for i in $(seq "$replicas"); do
  sql "$i" "change master to master_host='$host', master_port=$port, master_user='root', \
            master_use_gtid=slave_pos; start slave"
done
all_follow() { [[ "$(sql 0 "show status like 'Rpl_semi_sync_master_clients'" | cut -f2)" == "$replicas" ]]; }
await "$replicas semi-synchronous replicas" all_follow
echo "$host $port"
