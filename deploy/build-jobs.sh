#!/usr/bin/env bash
# Prints how many compilers to run: JOBS if it is set, or else one for each processor, as far as the memory allows.
set -euo pipefail
bytes_a_job=$((2 << 30))
root=${TEST_SEXTANT_ROOT:-}

# The available memory, and the limit of each control group around this process. A container sees the host's
# /proc/meminfo, and may see its own group as the topmost one.
limits() {
  local name value controllers group top file
  while read -r name value _; do
    if [[ $name == MemAvailable: ]]; then echo $((value * 1024)); fi
  done <"$root/proc/meminfo"
  while IFS=: read -r _ controllers group; do
    case ",$controllers," in
      ,,) top=$root/sys/fs/cgroup file=memory.max ;;
      *,memory,*) top=$root/sys/fs/cgroup/memory file=memory.limit_in_bytes ;;
      *) continue ;;
    esac
    while true; do
      if [[ -r $top$group/$file ]]; then echo "$(<"$top$group/$file")"; fi
      [[ $group == /* ]] || break
      group=${group%/*}
    done
  done <"$root/proc/self/cgroup"
}

jobs=$(nproc)
for bytes in $(limits); do
  if [[ $bytes != max ]] && ((bytes / bytes_a_job < jobs)); then jobs=$((bytes / bytes_a_job)); fi
done
echo "${JOBS:-$((jobs > 1 ? jobs : 1))}"
