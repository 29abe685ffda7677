#!/usr/bin/env bash
# Runs a benchmark or a fault test in the compose cluster, and copies its report to the current folder.
#
#   deploy/report.sh bench [FLAGS]    runs `sextant bench report` with these flags, such as --short
#   deploy/report.sh kill AZ          kills and starts a zone under a checked load, and ends with the verdict
#
# COMPOSE_PROJECT_NAME chooses the cluster (default: sextant).
set -euo pipefail

usage() { sed -nE '2,7s/^# ?//p' "$0" >&2; exit 2; }
fail() { echo "report: $*" >&2; exit 1; }
containers() { docker ps -q --filter "label=com.docker.compose.project=${COMPOSE_PROJECT_NAME:-sextant}" --filter "label=$1"; }
az() { "$(dirname "$0")/az.sh" "$@"; }

[[ "${1:-}" == bench || ("${1:-}" == kill && $# == 2) ]] || usage
edge=$(containers com.docker.compose.service=edge)
[[ -n "$edge" ]] || fail "the cluster is not running: start it with \`docker compose up -d\`"

number=1
while [[ -e "sextant-report-$number" ]]; do number=$((number + 1)); done
report=sextant-report-$number killed=""
# The report has the same relative name in the container, so the command prints a path that is right here too.
inside=$(docker exec "$edge" mktemp -d)
sextant() { docker exec -w "$inside" "$edge" sextant "$@"; }

clean_up() {
  [[ -z "$killed" ]] || az start "$killed"
  if docker exec "$edge" test -d "$inside/$report" && ! docker cp "$edge:$inside/$report" . >/dev/null; then
    echo "report.sh: the report could not be copied here; it is in $edge:$inside" >&2
    exit 1
  fi
  docker exec "$edge" rm -rf "$inside"
}
trap clean_up EXIT
trap 'exit 130' INT TERM

bench() {
  local flags=() earlier
  while (($# > 0)); do
    case "$1" in
      --compare=* | --to=*) set -- "${1%%=*}" "${1#*=}" "${@:2}" ;;
      --to)
        report=${2:-}
        [[ -n "$report" && "$report" != */* && "$report" != .* ]] || fail "--to: name a folder in the current one"
        shift 2
        ;;
      --compare)
        earlier=${2:-}
        [[ ! -d "$earlier" ]] || earlier+=/report.json
        [[ -f "$earlier" ]] || fail "--compare: there is no file '$earlier'"
        docker exec -i "$edge" tee "$inside/earlier.json" <"$earlier" >/dev/null
        flags+=(--compare earlier.json)
        shift 2
        ;;
      *) flags+=("$1"); shift ;;
    esac
  done
  sextant bench report --to "$report" "${flags[@]}"
}

# The load prints a line each second, and the zone is down from its 5th to its 15th.
kill_zone() {
  local zone=$1 line seconds=0 is_struck=false load
  [[ -n "$(containers "sextant.az=$zone")" ]] || fail "no running container belongs to the zone '$zone': name az1, az2 or az3"
  exec 3< <(sextant fault load --duration 25 --run-dir "$report" 2>&1)
  load=$!
  while IFS= read -r line <&3; do
    printf '%s\n' "$line"
    [[ "$line" =~ ^\ *[0-9.]+\ s\ .*commits/s ]] || continue
    seconds=$((seconds + 1))
    if ((seconds == 5)); then killed=$zone is_struck=true && az kill "$zone"; fi
    if ((seconds == 15)); then killed="" && az start "$zone"; fi
  done
  wait "$load"
  $is_struck || fail "the load ended before $zone was killed"
}

if [[ "$1" == bench ]]; then bench "${@:2}"; else kill_zone "$2"; fi
