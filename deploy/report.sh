#!/bin/sh
# Runs a benchmark or a fault test in the compose cluster, and copies its report to the current folder.
#
#   deploy/report.sh bench [FLAGS]    runs `sextant bench report` with these flags, such as --short
#   deploy/report.sh kill AZ          kills and starts a zone under a checked load, and ends with the verdict
#
# COMPOSE_PROJECT_NAME chooses the cluster (default: sextant).
set -eu
export MSYS_NO_PATHCONV=1 # Git for Windows would rewrite the paths in the container.

usage() { sed -n '2,7s/^# \{0,1\}//p' "$0" >&2; exit 2; }
fail() { echo "report: $*" >&2; exit 1; }
containers() { docker ps -q --filter "label=com.docker.compose.project=${COMPOSE_PROJECT_NAME:-sextant}" --filter "label=$1"; }
az() { "$(dirname "$0")/az.sh" "$1" "$zone"; }

case ${1:-}:$# in bench:* | kill:2) ;; *) usage ;; esac
edge=$(containers com.docker.compose.service=edge)
[ -n "$edge" ] || fail "the cluster is not running: start it with \`docker compose up -d\`"

number=1
while [ -e "sextant-report-$number" ]; do number=$((number + 1)); done
report=sextant-report-$number
# The report has the same relative name in the container, so the command prints a path that is right here too.
inside=$(docker exec "$edge" mktemp -d)
state=$(mktemp -d) # The background jobs leave their results here.

# `docker exec` passes no signal on, so the command leaves its process id for `interrupt`.
sextant() {
  code=0
  docker exec -w "$inside" "$edge" sh -c 'echo $$ >.pid; test -e .stop || exec sextant "$@"' sh "$@" || code=$?
  echo "$code" >"$state/code"
}
start_zone() { [ ! -e "$state/killed" ] || { az start && rm -f "$state/killed"; }; }
interrupt() {
  trap '' HUP INT TERM
  echo "report: interrupted; cleaning up" >&2 || true
  # The mark stays for clean_up, because the kill may still be under way.
  [ ! -e "$state/killed" ] || az start || true
  docker exec -w "$inside" "$edge" sh -c \
    'touch .stop; pid=$(cat .pid) && kill "$pid" && while kill -0 "$pid"; do sleep 0.2; done' 2>/dev/null || true
  wait
  exit 130
}
clean_up() {
  start_zone >/dev/null || echo "report: $zone is still down: run \`deploy/az.sh start $zone\`" >&2
  rm -rf "$state"
  if docker exec "$edge" test -d "$inside/$report" && ! docker cp "$edge:$inside/$report" . >/dev/null; then
    fail "the report could not be copied here; it is in $edge:$inside"
  fi
  docker exec "$edge" rm -rf "$inside"
}
trap clean_up EXIT
trap interrupt HUP INT TERM

# --to and --compare name files of the host. The other flags pass unchanged.
bench() {
  flag=""
  for word; do
    shift
    case $word in --to=* | --compare=*) flag=${word%%=*} word=${word#*=} ;; esac
    case $flag:$word in
      :--to | :--compare) flag=$word && continue ;;
      --to: | --to:.* | --to:*/*) fail "--to: name a folder in the current one" ;;
      --to:*) report=$word ;;
      --compare:*)
        [ ! -d "$word" ] || word=$word/report.json
        [ -f "$word" ] || fail "--compare: there is no file '$word'"
        docker exec -i "$edge" tee "$inside/earlier.json" <"$word" >/dev/null
        set -- "$@" --compare earlier.json
        ;;
      *) set -- "$@" "$word" ;;
    esac
    flag=""
  done
  [ -z "$flag" ] || fail "$flag needs a value"
  sextant bench report --to "$report" "$@" &
}

# The load prints a line each second. The zone is down from the 5th to the 15th, and until the load has seen enough.
# The load also notices a kill or a start that fails, and gives the verdict.
kill_zone() {
  zone=$1 seconds=0 may_return=false
  [ -n "$(containers "sextant.az=$zone")" ] || fail "no running container belongs to the zone '$zone': name az1, az2 or az3"
  sextant fault load --duration 25 --expect-outage "$zone" --run-dir "$report" 2>&1 | while IFS= read -r line; do
    printf '%s\n' "$line"
    case $line in
      "$zone may return"*) may_return=true ;;
      *commits/s*)
        seconds=$((seconds + 1))
        if [ "$seconds" -eq 5 ]; then touch "$state/killed"; az kill || true; fi
        if [ "$seconds" -ge 15 ] && "$may_return"; then start_zone || true; fi
        ;;
    esac
  done &
}

# The work runs in the background, because a signal interrupts only `wait`.
if [ "$1" = bench ]; then shift; bench "$@"; else kill_zone "$2"; fi
wait
code=$(cat "$state/code")
[ "$code" -eq 0 ] || exit "$code"
