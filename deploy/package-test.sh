#!/usr/bin/env bash
# Installs the packages of `make package` on a bare Debian of this host's release, in containers that systemd runs, and
# uses them: with static lists (tests/package/on_debian.sh), and with agents (tests/package/three_machines.sh).
# Non-zero on any surprise.
set -euo pipefail
cd "$(dirname "$0")/.."

release=$(deploy/debian-release.sh)
context=$(mktemp -d) container="sextant-package-test-$$"
clean_up() {
  local code=$?
  trap - EXIT
  docker rm -f "$container" "$container"-m{1,2,3} >/dev/null 2>&1 || true
  docker network rm "$container" >/dev/null 2>&1 || true
  rm -rf "$context"
  ((code == 0)) && echo "package-test: passed" || echo "package-test: FAILED" >&2
  exit "$code"
}
trap clean_up EXIT
trap 'exit 130' INT TERM

cp "${1:-build/package}"/*.deb "$context"
# First what runs the servers alone, so that a missing dependency shows; then what builds programs.
cat >"$context/Dockerfile" <<'END'
ARG DEBIAN
FROM debian:${DEBIAN}-slim
ENV DEBIAN_FRONTEND=noninteractive
COPY sextant*.deb /packages/
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends systemd /packages/*.deb >/dev/null \
 && sextant version && sextant-storage-node --version && sextant-compute-node --version && sextant-edge-node --version
COPY libs*.deb python3*.deb /packages/
RUN apt-get install -y -qq --no-install-recommends libc6-dev make pkg-config sqlite3 curl procps /packages/libs*.deb \
 /packages/python3*.deb >/dev/null
END
echo "--- install"
toolchain="${XDG_CACHE_HOME:-$HOME/.cache}/sextant/toolchain"
deploy/docker/install-toolchain.sh "$toolchain"
docker build -q --network host --build-arg DEBIAN="$release" -t sextant:package-test "$context" >"$context/log" 2>&1 || { cat "$context/log" >&2; exit 1; }

# systemd wants a part of the control groups to write to: its own, for the container has a view of its own. Mounts
# are shared as on a real machine, so that a service sees a disk that is mounted after its start.
boot() { # name, options of docker run
  docker run -d --name "$@" --cgroupns private --cap-add SYS_ADMIN --stop-signal SIGRTMIN+3 \
    --security-opt seccomp=unconfined --security-opt apparmor=unconfined --tmpfs /run --tmpfs /run/lock \
    -e container=docker -v "$PWD:/src:ro" sextant:package-test \
    sh -c 'mount --make-rshared /; mount -o remount,rw /sys/fs/cgroup; mount -o remount,rw /sys/fs/cgroup/systemd
           exec /lib/systemd/systemd' >/dev/null
}
hosts=() number=0
for name in az1-a az1-b az2-a az2-b az3-a az3-b; do hosts+=(--add-host "$name:127.0.1.$((++number))"); done
boot "$container" --network none "${hosts[@]}" -v "$toolchain:$toolchain:ro"
docker exec "$container" /src/tests/package/on_debian.sh "$toolchain/bin"

docker network create --internal "$container" >/dev/null
for name in m1 m2 m3; do boot "$container-$name" --hostname "$name" --network "$container" --network-alias "$name"; done
tests/package/three_machines.sh "$container"-m{1,2,3} </dev/null
