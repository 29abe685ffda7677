#!/usr/bin/env bash
# make demo: shows the quorum, the readers, gossip and binlog mode on real clusters, and fails if one of them did not run.
# Prints every command before it runs it. Works in build/demo, and leaves nothing behind.
set -euo pipefail
cd "$(dirname "$0")/.."

make --no-print-directory build
PATH="$PWD/build/bin:$PATH"
export LC_ALL=C.UTF-8 # a bare container has no locale, and the drawing would fall back to ASCII

folder="$PWD/build/demo"
clean_up() {
  local code=$?
  trap - EXIT
  ((code == 0)) || echo "demo: failed (exit code $code); logs are shown above, or in $folder/sextant-data" >&2
  [[ -d "$folder/sextant-data" ]] && (cd "$folder" && sextant cluster down >/dev/null 2>&1) || true
  ((code == 0)) && rm -rf "$folder"
  exit "$code"
}
trap clean_up EXIT
trap 'exit 130' INT TERM
if [[ -d "$folder/sextant-data" ]]; then # of a demo that was killed
  (cd "$folder" && sextant cluster down >/dev/null 2>&1) || true
fi
rm -rf "$folder"
mkdir -p "$folder"
cd "$folder"

say() { printf '\n# %s\n' "$*"; }
run() {
  local word
  printf '$'
  for word in "$@"; do
    if [[ "$word" =~ [^A-Za-z0-9_.:=/-] ]]; then printf ' "%s"' "$word"; else printf ' %s' "$word"; fi
  done
  printf '\n'
  # Progress lines matter only after a failure.
  "$@" >output 2>progress || { cat output progress >&2; return 1; }
}
fail() { echo "demo: $*" >&2; return 1; }

# Runs a command, and shows the lines of its output that match. One must.
show() {
  local pattern=$1
  shift
  run "$@"
  grep -E "$pattern" output || fail "no line of the output matches '$pattern'"
}

last_lsn() { sextant cluster status | sed -n 's/^volume .* VDL \([0-9]*\) .*/\1/p'; }

# Waits until the status matches; a minute is generous.
await_status() {
  local deadline=$((SECONDS + 60))
  until [[ $(sextant cluster status 2>/dev/null) =~ $1 ]]; do
    ((SECONDS < deadline)) || fail "the status does not match '$1' after 60 s"
    sleep 0.2
  done
}

say "Six storage nodes in three availability zones, a writer and two readers: nine processes."
show '^cluster is up' sextant cluster up --segment-size 64MiB
run sextant sql -e "
  CREATE TABLE album(id INTEGER PRIMARY KEY, title TEXT, year INTEGER);
  INSERT INTO album(title, year) VALUES ('Kind of Blue', 1959), ('Lady Soul', 1968)"

say "1. Readers. The writer pushes each change to them, so a cached page needs no new read from storage."
show '^2$' sextant sql --node reader-1 --min-lsn "$(last_lsn)" -e "SELECT count(*) FROM album"
run sextant sql -e "INSERT INTO album(title, year) VALUES ('Pastel Blues', 1965)"
show 'Pastel Blues' sextant sql --node reader-1 --min-lsn "$(last_lsn)" -e "SELECT title FROM album WHERE year = 1965"
await_status 'cached pages: [1-9][0-9]* updated'
show '^reader-|changes pushed' sextant cluster status

say "2. The quorum. A whole zone dies (kill -9). Four of six copies are left, so commits go on."
show killed sextant cluster kill az2
show '^4$' sextant sql -e "INSERT INTO album(title, year) VALUES ('Bitches Brew', 1970); SELECT count(*) FROM album"
await_status '4 of 6 segments'
show '^alert|^[┌│└]|^quorum' sextant cluster status

say "The writer dies too. A reader takes its place, and the next commit waits for that."
show killed sextant cluster kill current-writer
show '^5$' sextant sql -e "INSERT INTO album(title, year) VALUES ('Baltimore', 1978); SELECT count(*) FROM album"

say "3. Gossip. The zone returns. The new writer cannot resend the old one's commit, so the zone asks its peers."
show started sextant cluster start az2
await_status '6 of 6 segments.*az2-a got [^:]*by gossip.*az2-b got [^:]*by gossip'
show '^quorum|^repair' sextant cluster status

say "Every process is killed at once. What was acknowledged is still there after a restart."
run sextant cluster kill all
run sextant cluster up
show '^5$' sextant sql -e "SELECT count(*) FROM album"
run sextant cluster down

say "4. Binlog mode. The same load and failures on the quorum (log), and on a source that ships its binlog to replicas."
show . sextant compare --seconds 1 --warmup 0.2 --failures 1
grep -qE '^commits/s( +[1-9][0-9]*){3}$' output || fail "a kind of replication committed nothing"

say "Done."
