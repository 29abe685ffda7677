#!/usr/bin/env bash
# Touches STAMP if a file in the PATHs has another size or time than in the last run, or is gone. New files do not count.
#
#   system_stamp.sh STAMP PATH...
set -euo pipefail
export LC_ALL=C
stamp="$1" before="$1.files"
now=$(mktemp "$before.XXXXXX")
trap 'rm -f "$now"' EXIT

# find fails for a loop of links or an unreadable folder, and lists the rest.
{ find -L "${@:2}" -type f -printf '%p %s %T@\n' 2>/dev/null || true; } | sort -u >"$now"
if [[ ! -e "$stamp" || ! -e "$before" || -n "$(comm -23 "$before" "$now")" ]]; then touch "$stamp"; fi
mv "$now" "$before"
