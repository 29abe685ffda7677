#!/usr/bin/env bash
# Prints the Debian release of this host, such as bookworm. Programs that were built here load its libraries, so a
# container that runs them must have the same release.
set -euo pipefail

# shellcheck source=/dev/null
. /etc/os-release
if [[ "${ID:-}" != debian || -z "${VERSION_CODENAME:-}" ]]; then
  echo "programs built on ${PRETTY_NAME:-this system} do not run in a Debian container:" \
    "build deploy/docker/Dockerfile, which compiles them itself" >&2
  exit 1
fi
echo "$VERSION_CODENAME"
