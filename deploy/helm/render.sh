#!/usr/bin/env bash
# Writes the manifests in deploy/kubernetes from this chart. The arguments go to `helm template`, such as -f VALUES.
set -euo pipefail
chart=$(dirname "$0")
command -v helm >/dev/null || { echo "render.sh: install Helm (https://helm.sh), or edit the manifests" >&2; exit 2; }
for template in "$chart"/templates/*.yaml; do
  name=${template##*/}
  text=$(helm template sextant "$chart" --kube-version 1.34.0 --show-only "templates/$name" "$@" | grep -v '^# Source: \|^$')
  printf '# deploy/helm/render.sh writes this file.\n%s\n' "$text" >"$chart/../kubernetes/$name"
done
