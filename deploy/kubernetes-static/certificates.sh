#!/usr/bin/env bash
# Makes or renews the pods' certificates with the authority in a folder, and stores them without its key.
#
#   certificates.sh FOLDER
set -euo pipefail
folder=${1:?name the folder of the authority}
namespace=${NAMESPACE:-sextant}
nodes=(az{1,2,3}-{0,1}.storage {writer-0,reader-0,reader-1}.compute."$namespace")
k() { kubectl --namespace "$namespace" "$@"; }
names_of() { echo "localhost,127.0.0.1,$1,$1.$namespace,$1.$namespace.svc,$1.$namespace.svc.cluster.local"; }

installed=$(k get secret sextant-tls --ignore-not-found --output 'jsonpath={.data.ca\.pem}' | base64 --decode)
if [[ -n $installed && $installed != "$(cat "$folder/ca.pem" 2>/dev/null)" ]]; then
  echo "certificates.sh: $folder does not have the cluster's authority: name the folder that has" >&2
  exit 1
fi
sextant certificate make "${nodes[@]}" --host "$(names_of sextant)" --folder "$folder"
sextant certificate make edge --host "$(names_of edge)" --folder "$folder"
sources=()
for name in ca edge "${nodes[@]}"; do sources+=("--from-file=$folder/$name.pem"); done
k create secret generic sextant-tls "${sources[@]}" --dry-run=client --output yaml | k apply --filename -
